package fencing

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Header is the name of the header with the epoch. A request has its client's epoch, a
// refusal the newest one that the server has seen. The value is the text of an [actor.Epoch],
// such as 1797629216448151954.3.1.
const Header = "Troupe-Epoch"

// Transport is an http.RoundTripper that adds an epoch to every request. It is cheap: give
// each entity an http.Client of its own.
type Transport struct {
	// Epoch is the epoch of the entity or singleton that makes the requests.
	Epoch actor.Epoch
	// Base sends the requests. If it is nil, http.DefaultTransport does.
	Base http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context()) // a RoundTripper must not change the request
	if r.Header == nil {
		r.Header = http.Header{}
	}
	r.Header.Set(Header, t.Epoch.String())
	base := t.Base
	if base == nil {
		base = http.DefaultTransport
	}
	return base.RoundTrip(r)
}

// CheckResponse returns a [Refused] if the server has refused the client's epoch, and nil for
// every other response. It doesn't close the body.
func CheckResponse(resp *http.Response) error {
	if resp.StatusCode != http.StatusPreconditionFailed {
		return nil
	}
	newest, err := parseEpoch(resp.Header.Get(Header))
	if err != nil { // the response is about another condition, such as If-Match
		return nil
	}
	refused := Refused{Name: "the server", Newest: newest}
	if r := resp.Request; r != nil {
		refused.Name = r.URL.Redacted()
		refused.Epoch, _ = EpochOf(r) // zero if a Base has removed the header
	}
	return refused
}

// EpochOf returns the epoch that a client has sent with its request. Use it with
// [WriteError] where the guard is a [SQL] or a [Table], so that all processes of a service
// share it.
func EpochOf(r *http.Request) (actor.Epoch, error) {
	text := r.Header.Get(Header)
	if text == "" {
		return actor.Epoch{}, errMissing
	}
	return parseEpoch(text)
}

var errMissing = errors.New("the request has no header " + Header)

// WriteError answers a request that a guard hasn't admitted:
//
//	412 Precondition Failed    the epoch is older than the newest, which is in the response's Header
//	428 Precondition Required  the request has no epoch
//	400 Bad Request            the header isn't an epoch
//
// For any other error it writes nothing and returns false.
func WriteError(w http.ResponseWriter, err error) (written bool) {
	var refused Refused
	var status int
	switch {
	case errors.As(err, &refused):
		w.Header().Set(Header, refused.Newest.String())
		status = http.StatusPreconditionFailed
	case errors.Is(err, errMissing):
		status = http.StatusPreconditionRequired
	case errors.Is(err, errMalformed):
		status = http.StatusBadRequest
	default:
		return false
	}
	http.Error(w, err.Error(), status)
	return true
}

// handlerWait is how long a request waits for older ones. A server that has no ReadTimeout
// may be reading the body of a frozen client for much longer.
const handlerWait = 10 * time.Second

var errHandlerWait = errors.New("gave up after " + handlerWait.String())

// Handler returns a handler that passes on only requests with the newest epoch of their
// name. It answers the others as [WriteError] does. While requests under an older epoch are
// still being handled, a newer one waits for up to ten seconds, and is then answered with 503
// Service Unavailable. So is every request that fails with [ErrFull].
//
// name returns what a request changes, for instance r.PathValue("id"). Mount the handler
// behind the authentication, for requests that write and for those that read what their
// client is going to change: the first request of an owner shuts out all older ones.
func (m *Memory) Handler(name func(r *http.Request) string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		leave, err := m.admitRequest(name(r), r)
		if err != nil {
			if !WriteError(w, err) {
				w.Header().Set("Retry-After", "1")
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			}
			return
		}
		defer leave()
		next.ServeHTTP(w, r)
	})
}

func (m *Memory) admitRequest(name string, r *http.Request) (leave func(), err error) {
	epoch, err := EpochOf(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), handlerWait, errHandlerWait)
	defer cancel()
	return m.admit(ctx, name, epoch)
}
