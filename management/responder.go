package management

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// responder is the actor that serves management requests from other nodes.
type responder struct {
	peers *peers
	busy  int
}

// startResponder starts the actor that serves management requests from other nodes. It does nothing
// if that actor is already running, so if an actor system has several management servers, the first
// one serves the other nodes.
func startResponder(peers *peers) error {
	_, err := actor.Extension(peers.cl.System(), func(sys *actor.System) (*responder, error) {
		a := &responder{peers: peers}
		err := registerTypes(sys.Registry())
		if err == nil {
			_, err = access.Spawner(sys).Spawn(responderName, func() actor.Actor { return a })
		}
		return a, err
	})
	return err
}

func (a *responder) PreStart(*actor.Context) error {
	a.busy = 0 // a restart discards the pending results
	return nil
}

func (a *responder) Receive(ctx *actor.Context) {
	switch e := ctx.Message().(type) {
	case peerRequest:
		a.respond(ctx, http.MethodGet, e)
	case peerChange:
		ctx.Log().Warn().Str("from", ctx.Sender().Location().Addr).Str("path", e.Path).
			Str("form", auditedForm(&http.Request{URL: &url.URL{RawQuery: e.Query}})).Msg("management: another node requests a change")
		a.respond(ctx, http.MethodPut, peerRequest(e))
	default:
		ctx.Unhandled()
	}
}

// respond serves the request q on a separate goroutine, so that a slow handler doesn't block the
// actor, and replies to the sender. It replies with status 503 if maxPeerRequests requests are
// already in progress.
func (a *responder) respond(ctx *actor.Context, method string, q peerRequest) {
	if a.busy == maxPeerRequests {
		ctx.Reply(peerResponse{Status: http.StatusServiceUnavailable, Kind: "text/plain", Body: []byte("too many nodes ask at the same time")})
		return
	}
	a.busy++
	serve := func(work context.Context) (peerResponse, error) { return a.peers.serveLocally(work, method, q), nil }
	actor.Go(ctx, serve, func(r peerResponse, err error) {
		a.busy--
		if err != nil {
			r = peerResponse{Status: http.StatusInternalServerError, Kind: "text/plain", Body: []byte(err.Error())}
		}
		if len(r.Body) > maxResponseBody {
			why := fmt.Sprintf("the answer has %d bytes, and nodes pass on %d at most: ask the management of that node itself",
				len(r.Body), maxResponseBody)
			r = peerResponse{Status: http.StatusInsufficientStorage, Kind: "text/plain", Body: []byte(why)}
		}
		ctx.Reply(r)
	})
}
