package dashboardtest

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/outboxtest"
)

func TestOutboxesShowStuckReceivers(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	b.signIn(s.url + "/dashboard/#outboxes")
	b.sees(soon, "No node has an outbox")

	bank, err := outboxtest.Open(s.join("10.0.0.2", outboxtest.Role))
	require.NoError(t, err)
	b.sees(soon, "up to date")
	require.NoError(t, bank.Pay(t.Context(), "order", "<b>42</b>", 1, outboxtest.Unlucky, 2))
	b.sees(soon, "1 stuck receiver", "account/<b>42</b>", "no exchange rate")
	for _, width := range []int{1280, 800, 360} {
		b.size(width, 800)
		b.picture(fmt.Sprint("outboxes-", width))
		require.LessOrEqual(t, result(b, chromedp.Evaluate[int]("document.documentElement.scrollWidth")), width)
	}
	b.named()

	bank.Repaired.Store(true)
	b.sees(2*soon, "No receiver is stuck.") // the courier pauses for up to 30 s
	b.quiet()
}
