package troupe

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/httpserver"
	"github.com/troupe-go/troupe/internal/sqltable"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/stream"
)

// Statuses maps the application's errors to HTTP status codes. It may be nil. An error that comes from
// another node only matches if it is registered.
type Statuses map[error]int

// Of returns the status code for the error of an ask:
//
//   - 200 for nil;
//   - the code of the entry that the error wraps, or the lowest code if it wraps several. A parked saga
//     matches no entry for its cause, because its steps aren't undone;
//   - 400 for an invalid entity id, and 413 for a message that is too large;
//   - 404 for an unknown saga, and 409 for a saga that was compensated or whose status rules the call out;
//   - 503 if the same request may succeed later: after a timeout, overload, a failure of a node or of
//     a database. The request may have had its effect nevertheless, unless [NotDone] reports otherwise;
//   - 500 for all other errors.
func (s Statuses) Of(err error) int {
	status, _ := s.classify(err)
	return status
}

// Respond answers a request with the result of an ask: with value as JSON if err is nil, and otherwise
// with the status of [Statuses.Of] and a line of text. The text is that of the entry in s, or a general
// one, so that clients learn nothing about the cluster. Errors with the status 500 are logged.
//
// A response with the status 503 has two headers. Retry-After is 1 or 2 seconds at random. Troupe-Outcome is
// "not-done" if [NotDone] holds, and otherwise "unknown". If the client has disconnected, the status is 499.
func (s Statuses) Respond(w http.ResponseWriter, r *http.Request, value any, err error) {
	var body []byte
	if err == nil {
		body, err = json.Marshal(value)
	}
	if err == nil {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(append(body, '\n')) // the client may be gone
		return
	}
	status, text := s.classify(err)
	if status >= 500 && errors.Is(err, context.Canceled) && context.Cause(r.Context()) == context.Canceled {
		status, text = statusClientClosedRequest, "the client has disconnected"
	}
	var port *httpserver.Port
	if n, ok := r.Context().Value(nodeKey{}).(*Node); ok {
		port = n.web.port
		level := slog.LevelDebug // an outage would flood the log, and has its own lines
		if status == http.StatusInternalServerError {
			level = slog.LevelError
		}
		n.Log().Log(r.Context(), level, "a request has failed", "route", r.Pattern, "status", status, "error", err)
	}
	if status == http.StatusServiceUnavailable {
		outcome := "unknown"
		if NotDone(err) {
			outcome = "not-done"
		}
		w.Header().Set("Troupe-Outcome", outcome)
		w.Header().Set("Retry-After", port.RetryAfter())
	}
	http.Error(w, text, status)
}

// statusClientClosedRequest is the customary status in logs and metrics for a request whose client has gone.
const statusClientClosedRequest = 499

// NotDone reports whether the error of an ask proves that the request had no effect, so that repeating it is safe:
// the request was refused because of overload, never reached its actor, or the store was unavailable. A timeout, a
// lost connection or a write in doubt proves nothing.
//
// The proof covers one ask. Code that has had an effect, such as an earlier ask, must not pass on the error
// with %w or forward the request, because its own caller would take the whole request for not done. A request that
// a router sends to several routees proves nothing either.
func NotDone(err error) bool {
	if errors.Is(err, persistence.ErrInDoubt) || errors.Is(err, stream.ErrInterrupted) ||
		errors.Is(err, saga.ErrParked) || errors.Is(err, saga.ErrCompensated) {
		return false
	}
	if letter, dead := errors.AsType[*actor.DeadLetterError](err); dead {
		switch letter.Reason {
		case actor.DropStopped, actor.DropMailboxFull, actor.DropStashFull, actor.DropBufferFull,
			actor.DropBackpressure, actor.DropOverBudget, actor.DropOverloaded, actor.DropNoRoutee:
			return !letter.Answer
		}
		return false
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return false
	}
	_, open := errors.AsType[*breaker.OpenError](err)
	return open || errors.Is(err, actor.ErrOverloaded) || errors.Is(err, actor.ErrMailboxFull) || errors.Is(err, actor.ErrStashFull) ||
		errors.Is(err, actor.ErrBackpressure) || errors.Is(err, persistence.ErrUnavailable)
}

func (s Statuses) classify(err error) (status int, text string) {
	if err == nil {
		return http.StatusOK, ""
	}
	parked := errors.Is(err, saga.ErrParked)
	for known, code := range s {
		if parked && !errors.Is(known, saga.ErrParked) {
			continue
		}
		if errors.Is(err, known) && (text == "" || code < status || code == status && known.Error() < text) {
			status, text = code, known.Error()
		}
	}
	letter, dead := errors.AsType[*actor.DeadLetterError](err)
	switch {
	case status >= 200 && status <= 599:
		return status, text
	case status != 0: // net/http would panic
	case parked: // it needs an operator
	case errors.Is(err, sharding.ErrInvalidID):
		return http.StatusBadRequest, "the id is empty, too long or otherwise invalid"
	case errors.Is(err, saga.ErrCompensated):
		return http.StatusConflict, "the operation has failed, and was undone"
	case errors.Is(err, saga.ErrStatus):
		return http.StatusConflict, saga.ErrStatus.Error()
	case errors.Is(err, saga.ErrNotFound):
		return http.StatusNotFound, "not found"
	case errors.Is(err, persistence.ErrCorrupt): // it needs an operator
	case dead && letter.Reason == actor.DropTooLarge && !letter.Answer:
		return http.StatusRequestEntityTooLarge, "the request is too large"
	case dead && (letter.Reason == actor.DropEncode || letter.Reason == actor.DropDecode || letter.Reason == actor.DropTooLarge):
	case NotDone(err):
		return http.StatusServiceUnavailable, "the service is overloaded or unavailable at the moment; the request had no effect"
	case dead || isTemporary(err):
		return http.StatusServiceUnavailable, "the service is unavailable at the moment; the request may or may not have had its effect"
	}
	return http.StatusInternalServerError, "internal error"
}

func isTemporary(err error) bool {
	for _, temporary := range []error{
		context.DeadlineExceeded, context.Canceled,
		actor.ErrStopped, actor.ErrMailboxFull, actor.ErrStashFull, actor.ErrBackpressure, actor.ErrOverloaded,
		stream.ErrInterrupted, cluster.ErrNotReady, cluster.ErrLeft, cluster.ErrDowned, cluster.ErrEvicted,
		persistence.ErrUnavailable, persistence.ErrInDoubt, persistence.ErrFenced, persistence.ErrConflict, persistence.ErrClosed,
	} {
		if errors.Is(err, temporary) {
			return true
		}
	}
	_, open := errors.AsType[*breaker.OpenError](err)
	return open || sqltable.Outage(err)
}
