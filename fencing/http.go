package fencing

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Header is the name of the HTTP header that carries an epoch. In a request, it holds the client's
// epoch. In a response that refuses the request, it holds the newest epoch that the server has
// seen. The value is the text form of an [actor.Epoch], such as 1797629216448151954.3.1.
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

// EpochOf returns the epoch that the client has sent in the [Header] of r. Use it with [WriteError]
// to write an HTTP handler that checks epochs with a [SQL] or a [Table]. Unlike a [Memory], those
// guards can be shared by all processes of a service.
func EpochOf(r *http.Request) (actor.Epoch, error) {
	text := r.Header.Get(Header)
	if text == "" {
		return actor.Epoch{}, errMissing
	}
	return parseEpoch(text)
}

var errMissing = errors.New("the request has no header " + Header)

// WriteError writes the HTTP response for an error from a guard or from [EpochOf], and returns
// true:
//
//	412 Precondition Failed    the epoch is too old; the response's Header holds the newest epoch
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

// handlerWait limits how long a request waits for running requests with older epochs. The limit is
// needed because a server without a ReadTimeout can wait indefinitely for the request body of a
// frozen client.
const handlerWait = 10 * time.Second

var errHandlerWait = errors.New("gave up after " + handlerWait.String())

// Handler returns a handler that passes a request to next only if the request carries the newest
// epoch seen for its resource. It answers other requests as [WriteError] does. While requests with
// an older epoch are still being handled, a request with a newer epoch waits for up to ten seconds,
// and is then answered with 503 Service Unavailable. A request that fails with [ErrFull] also
// receives status 503.
//
// The function name returns the name of the resource that a request accesses, for instance
// r.PathValue("id"). Mount the handler behind your authentication. Use it for writes, and also for
// reads of data that the client is going to change, so that a new owner's first request fences all
// earlier owners.
func (m *Memory) Handler(name func(r *http.Request) string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		leave, err := m.enterRequest(name(r), r)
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

func (m *Memory) enterRequest(name string, r *http.Request) (leave func(), err error) {
	epoch, err := EpochOf(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), handlerWait, errHandlerWait)
	defer cancel()
	return m.enter(ctx, name, epoch)
}
