package oteltroupe

import (
	"sync"
	"time"

	"go.opentelemetry.io/otel"

	"github.com/troupe-go/troupe/actor"
)

// errorLogEvery is the minimum interval between two warnings that an [ErrorHandler] logs.
const errorLogEvery = time.Minute

// ErrorHandler returns a handler that writes OpenTelemetry's errors, such as those of an
// unavailable collector, to the system's log. It writes at most one warning a minute, with the
// number of errors that it has left out.
//
// OpenTelemetry has one handler for the whole process, which by default uses package log. Troupe
// doesn't replace that handler; the program does:
//
//	otel.SetErrorHandler(oteltroupe.ErrorHandler(sys))
func ErrorHandler(sys *actor.System) otel.ErrorHandler { return &errorHandler{sys: sys} }

type errorHandler struct {
	sys *actor.System

	mu       sync.Mutex
	next     time.Time // earliest time at which the next warning may be logged
	unlogged int
}

func (h *errorHandler) Handle(err error) {
	if unlogged, due := h.take(h.sys.Clock().Now()); due {
		h.sys.Log().Warn().Err(err).Int("unlogged", unlogged).Msg("OpenTelemetry has failed; spans or metrics may be lost")
	}
}

// take applies the rate limit to an error that occurs at the time now. due reports whether to log
// the error. If so, unlogged is the number of errors that were suppressed since the last warning.
func (h *errorHandler) take(now time.Time) (unlogged int, due bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Before(h.next) {
		h.unlogged++
		return 0, false
	}
	unlogged, h.unlogged, h.next = h.unlogged, 0, now.Add(errorLogEvery)
	return unlogged, true
}
