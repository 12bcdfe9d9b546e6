package management

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

// Whatever the other node answers, the client gets a valid HTTP response.
func TestInvalidAnswersOfOtherNodesBecomeValidResponses(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b, c := w.Open("a:1"), w.Open("b:1"), w.Open("c:1")
		w.AwaitUp(time.Minute)
		fails := func(http.ResponseWriter, *http.Request) { panic("boom") }
		for _, p := range []*peers{{cl: a}, {cl: b, routes: routeTable{nodeRoute("/x", handlers{get: fails})}}} {
			require.NoError(t, startResponder(p))
		}
		_, err := access.Spawner(c.System()).Spawn(responderName, func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) { ctx.Reply(peerResponse{Status: 7}) })
		})
		require.NoError(t, err)
		require.NoError(t, registerTypes(c.System().Registry()))

		p := &peers{cl: a}
		for range maxPeerRequests + 1 { // none of them stays busy permanently
			r, err := p.ask(t.Context(), "b:1", peerRequest{Path: "/x"})
			require.NoError(t, err)
			require.Equal(t, http.StatusInternalServerError, r.Status)
			require.Contains(t, string(r.Body), "boom")
		}
		_, err = p.ask(t.Context(), "c:1", peerRequest{Path: "/x"})
		require.ErrorContains(t, err, "status 7")
	})
}
