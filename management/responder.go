package management

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// responder is the actor that serves management requests from other nodes. It also records the
// history of cluster events.
type responder struct {
	cl      *cluster.Cluster
	peers   *peers
	history *eventHistory
	busy    int
}

// startResponder starts the actor that serves management requests from other nodes and records
// cluster events. It does nothing if that actor is already running, so if an actor system has
// several management servers, the first one serves the other nodes.
func startResponder(cl *cluster.Cluster, peers *peers, history *eventHistory) error {
	_, err := actor.Extension(cl.System(), func(sys *actor.System) (*responder, error) {
		a := &responder{cl: cl, peers: peers, history: history}
		err := registerTypes(sys.Registry())
		if err == nil {
			_, err = sys.Internal().Spawn(responderName, func() actor.Actor { return a })
		}
		return a, err
	})
	return err
}

func (a *responder) PreStart(ctx *actor.Context) error {
	a.busy = 0 // a restart discards the pending results
	a.cl.Subscribe(ctx.Self())
	return actor.Subscribe[downing.Decision](ctx.System(), ctx.Self())
}

func (a *responder) Receive(ctx *actor.Context) {
	switch e := ctx.Message().(type) {
	case cluster.Change:
		for _, event := range e.Events {
			a.history.add(ctx.Now(), eventOf(a.cl, event))
		}
	case downing.Decision:
		a.history.add(ctx.Now(), adminapi.Event{Type: "DowningDecision", Text: e.String()})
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
