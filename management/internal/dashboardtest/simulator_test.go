package dashboardtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// failingChild is the variable that makes the test binary run a simulation that fails.
const failingChild = "TROUPE_FAILING_SIMULATION"

type payment struct{ Order, Note string }

// chargedTwice is a script in which a client repeats a request after a crash, and the order is charged again.
func chargedTwice(w *simtest.World) {
	charges := 0
	payments := simtest.NewService(w, "payments", func(payment) (string, error) {
		charges++
		return fmt.Sprint("receipt-", charges), nil
	})
	idle := simtest.Boot(func(*simtest.Node) error { return nil })
	a, b := w.Node("a", idle), w.Node("b", idle)
	w.Run(time.Second)
	w.Partition(w.Side(a), w.Side(b))
	c := w.Client()
	c.Nodes = w.Side(a)
	_, err := simtest.Call(c, payment{"order-17", "<script>alert(1)</script>"}, func(ctx context.Context, n *simtest.Node, p payment) (string, error) {
		highest, err := n.Store().Claim(ctx, "order/"+p.Order, epochOf(n))
		require.NoError(w.T(), err)
		receipt, err := payments.Call(ctx, p)
		if n == a {
			c.Nodes = w.Side(b)
			a.Exit("out of memory")
			c.Sleep(time.Hour)
		}
		w.Heal()
		require.NoError(w.T(), err)
		return receipt, n.Store().Append(ctx, "order/"+p.Order, epochOf(n), []persistence.Event{{Seq: highest + 1, Name: "Paid"}})
	})
	require.NoError(w.T(), err)
	require.Equal(w.T(), 1, charges, "order-17 must be charged once")
}

func epochOf(n *simtest.Node) actor.Epoch { return actor.Epoch{Cluster: 1, Node: uint64(n.Name()[0])} }

func TestThePageOfAFailingSimulationShowsTheViolationAndTheFaults(t *testing.T) {
	if os.Getenv(failingChild) != "" {
		simtest.Run(t, 1, chargedTwice)
		return
	}
	t.Parallel()
	b := newBrowser(t)
	self, err := os.Executable()
	require.NoError(t, err)
	child := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$", "-sim.pages="+t.TempDir())
	child.Env = append(os.Environ(), failingChild+"=1")
	report, err := child.CombinedOutput()
	require.Error(t, err, "the simulation had to fail")
	url := regexp.MustCompile(`file://\S+`).Find(report)
	require.NotNil(t, url, "%s", report)

	b.size(1280, 800)
	b.run(chromedp.Navigate(string(url)))
	b.sees(soon, "order-17 must be charged once", "partition [a] | [b]", "a exits: out of memory", "moves here from a",
		"handled 2 times", "<script>alert(1)</script>", "stores #1 Paid", "violation", "-sim.seed=1")
	holds := func(what, script string) {
		t.Helper()
		require.True(t, result(b, chromedp.Evaluate[bool](script)), what)
	}
	holds("the page loads nothing else", `performance.getEntriesByType("resource").length == 0 && document.scripts.length == 0`)
	holds("the page is no wider than the window", `document.documentElement.scrollWidth <= innerWidth`)
	holds("the violation is on the first screen", `document.querySelector(".violation").getBoundingClientRect().top < innerHeight`)
	holds("the dead node and the cut are drawn", `!!document.querySelector(".life.down") && !!document.querySelector("td.cut")`)
	holds("an outside call points to the lane of its service", `(() => {
		const lane = [...document.querySelectorAll("th text")].find(l => l.textContent.includes("payments")).getBoundingClientRect()
		return Math.abs(document.querySelector("tr.call polygon").getBoundingClientRect().right - (lane.left + lane.right) / 2) < 2
	})()`)
	b.picture("simulation")
	b.theme("dark")
	b.picture("simulation-dark")
	b.quiet()
}
