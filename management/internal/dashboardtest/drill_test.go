package dashboardtest

import (
	"context"
	"errors"
	"flag"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

var drills = flag.Bool("drills", false, "show faults in the dashboard, which takes half a minute of real time")

// failingJournal is a journal whose database can be down.
type failingJournal struct {
	*persistence.Memory
	down atomic.Bool
}

func (j *failingJournal) Err() error {
	if j.down.Load() {
		return errors.New("connect to the database: connection refused")
	}
	return nil
}

// The headline follows the worst condition of a node, and becomes good again after each.
func TestDrills(t *testing.T) {
	if !*drills {
		t.Skip("needs -drills")
	}
	log, journal := testkit.Logger(t), &failingJournal{Memory: persistence.NewMemory()}
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(context.Background())) }()
	cl, err := cluster.Open(sys, cluster.Config{Listen: "127.0.0.1:0", JoinLater: true})
	require.NoError(t, err)
	cfg := management.Config{Token: token, Journal: journal}
	for _, rule := range doctor.Rules() {
		if rule.Setting {
			cfg.Accepted = append(cfg.Accepted, rule.Name)
		}
	}
	handler, err := management.Handler(cl, cfg)
	require.NoError(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	b := newBrowser(t)
	b.size(1280, 600)
	b.signIn(server.URL)
	drill := func(name string, fix func(), want ...string) {
		b.sees(soon, want...)
		require.Contains(t, result(b, chromedp.Evaluate[string](`document.querySelector("h1").textContent`)), want[0])
		b.picture(name)
		fix()
		b.sees(soon, "1 member up, all reachable\n")
	}
	drill("cannot-join", func() { require.NoError(t, cl.Join(cl.Self().Addr)) }, "Node is not ready", "This node is in no cluster")

	journal.down.Store(true)
	drill("database-down", func() { journal.down.Store(false) }, "The journal is down", "connection refused")

	var fixed atomic.Bool
	defer fixed.Store(true)
	spawn := func(name string, messages int, f actor.Func) {
		pid, err := sys.Spawn(name, func() actor.Actor { return f })
		require.NoError(t, err)
		for i := range messages {
			pid.Tell(i)
		}
	}
	spawn("mailer", 5000, func(*actor.Context) {
		if !fixed.Load() {
			<-time.After(20 * time.Millisecond)
		}
	})
	drill("overloaded", func() { fixed.Store(true) }, "Actors are overloaded", "/user/mailer")

	spawn("rates", 6, func(ctx *actor.Context) { ctx.Fail(errors.New("no such currency")) })
	drill("crash-loop", func() {}, "Actors fail again and again", "no such currency")
	b.noExceptions() // the sign-in page received status 500
}
