package dashboardtest

import (
	"context"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

func TestLateRepliesToEndedAsksShareOneRowInWords(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	sys := s.nodes["10.0.0.1"].System()
	askers := make(chan actor.PID, 1)
	silent, err := sys.Spawn("silent", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			_ = ctx.Sender().String() // gives each ask a number, so that their refs differ
			askers <- ctx.Sender()
			ctx.Message().(context.CancelFunc)()
		})
	})
	require.NoError(t, err)
	for range 2 {
		ctx, cancel := context.WithCancel(t.Context())
		_, err = actor.AskAs[int](ctx, silent, any(cancel))
		require.ErrorIs(t, err, context.Canceled)
		(<-askers).Tell(7)
	}

	b.signIn(s.url + "/dashboard/")
	b.sees(soon, "Dead letters")
	b.run(chromedp.Navigate(s.url + "/dashboard/#letters"))
	b.sees(soon, "an ask on 10.0.0.1:2551")
	require.Equal(t, []string{"2"}, result(b, chromedp.Evaluate[[]string](`[...document.querySelectorAll("tbody tr")]
		.filter((row) => row.cells[2].textContent === "int" && row.cells[3].textContent.startsWith("an ask")).map((row) => row.cells[1].textContent)`)))
	b.quiet()
}
