package courier_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Clerks begin sagas and signal their loops during the simulator's faults. The two types have
// different roles, and finished sagas are deleted after a second. A saga must consume exactly the
// signals that were stored after its beginning, in order, and each earlier signal must return once.
// In most seeds, the clerk stores the letters of a burst, and those that return, in shared appends.
func TestDurableMessagesReachSagasExactlyOnce(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 3, func(w *simtest.World) {
		const chaos = 30 * time.Second
		s := &agencies{w: w, onNode: map[*troupe.Node]*agency{}, finished: map[string][]string{}}
		s.commandsPerAppend = appends.DrawSetting(w.Rand("commands per append"))
		w.OnAppend(func(a simtest.Appended) {
			if a.ID == "clerk/ada" {
				s.shared += max(appends.Commands(a.Events)-1, 0)
			}
		})
		var cfg troupetest.Config
		cfg.Settings.Sharding.Shards = 4
		s.service = troupetest.Simulate(w, s.setup, cfg)
		nodes := []*simtest.Node{s.service.Add("a", "clerks"), s.service.Add("b", "sagas"), s.service.Add("c", "clerks", "sagas")}
		w.Until("all nodes are up", time.Minute, w.AllUp(nodes...))

		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")).WithFailover(w.Rand("failover")))
		done := w.Load(simtest.Load{Rate: 3, For: chaos}, s.operate)
		burstsDone := w.Load(simtest.Load{Rate: 0.3, For: chaos}, s.burst)
		w.Chaos(chaos)
		w.Until("the clients have finished", time.Minute, done)
		w.Until("the bursts have finished", time.Minute, burstsDone)
		w.Until("all nodes are up again", 3*time.Minute, w.AllUp(nodes...))
		w.Sometimes("a command shares an append", s.shared)
		for tries := 0; s.commandsPerAppend > 0 && s.shared == 0; tries++ { // few seeds need further bursts
			require.Less(w.T(), tries, 60, "each command has its own append")
			w.Run(time.Second) // an entity whose recovery has failed refuses commands for a while
			s.burst(w.Client())
		}
		s.audit()
		w.StaysBusy() // the couriers poll
	})
}

// agencies is the simulated service.
type agencies struct {
	w        *simtest.World
	service  *troupetest.Simulation
	onNode   map[*troupe.Node]*agency
	finished map[string][]string // the log of each saga that has reached its last step, by id
	requests int

	commandsPerAppend int
	shared            int // commands that the clerk has added to the append of an earlier one
}

// openTrips are the ids of the sagas that receive signals throughout the run.
var openTrips = []string{"open0", "open1", "open2", "open3"}

func (s *agencies) setup(n *troupe.Node) error {
	report := step{Name: "report", Do: func(_ context.Context, call saga.Call, state *trip) error {
		s.finished[call.ID] = state.Log
		return nil
	}}
	a := &agency{clerkRole: "clerks", cfg: saga.Config[trip]{Steps: []step{visaLoop(), report}, KeepFor: time.Second}}
	a.cfg.Sharding.Role, a.clerkCfg.CommandsPerAppend = "sagas", s.commandsPerAppend
	s.onNode[n] = a
	return a.setup(n)
}

func (s *agencies) post(c *simtest.Client, letters ...letter) (clerk, error) {
	return simtest.Call(c, "", func(ctx context.Context, node *simtest.Node, _ string) (clerk, error) {
		n := s.service.Node(node)
		if n == nil {
			return clerk{}, simtest.ErrRefused
		}
		return actor.Ask(ctx, s.onNode[n].clerks.Ref("ada"), post{Letters: letters})
	})
}

// operate makes one request. Its error doesn't matter, because the clerk records what it has sent.
func (s *agencies) operate(c *simtest.Client) {
	c.Attempts = 1
	s.requests++
	r, short := c.Rand(), fmt.Sprint("short", s.requests)
	open := openTrips[r.IntN(len(openTrips))]
	switch r.IntN(5) {
	case 0:
		_, _ = s.post(c, visaFor(short, "early"), beginning(short), visaFor(short, "a"), visaFor(short, "a"), visaFor(short, "last"))
	case 1:
		_, _ = s.post(c, beginning(open))
	default:
		_, _ = s.post(c, visaFor(open, fmt.Sprint(r.IntN(3))))
	}
}

// burst gives the clerk several signals at once, and waits until it has handled them. They are asks,
// because a tell never expires, and could reach the clerk during the audit.
func (s *agencies) burst(c *simtest.Client) {
	c.Attempts = 1
	r := c.Rand()
	_, _ = simtest.Call(c, "", func(ctx context.Context, node *simtest.Node, _ string) (clerk, error) {
		n := s.service.Node(node)
		if n == nil {
			return clerk{}, simtest.ErrRefused
		}
		ada := s.onNode[n].clerks.Ref("ada")
		for i := range 3 + r.IntN(4) {
			signal := post{Letters: []letter{visaFor(openTrips[r.IntN(len(openTrips))], fmt.Sprint("burst", i))}}
			node.Go(func() { _, _ = actor.Ask(actor.WithAskTimeout(context.Background(), 3*time.Second), ada, signal) })
		}
		return actor.Ask(ctx, ada, post{})
	})
}

func (s *agencies) audit() {
	t, c := s.w.T(), s.w.Client()
	read := func() clerk {
		c.Attempts, c.Timeout = 30, 30*time.Second
		state, err := s.post(c)
		require.NoError(t, err)
		return state
	}
	s.w.Run(10 * time.Second) // let late requests arrive
	for _, id := range openTrips {
		// A request can still be lost, but a blind retry could send its letters twice.
		for tries := 0; !slices.Contains(read().Sent, visaFor(id, "last")); tries++ {
			require.Less(t, tries, 5)
			c.Attempts = 1
			_, _ = s.post(c, beginning(id), visaFor(id, "last"))
		}
	}
	logs := map[string][]string{}
	var early, refused []letter
	for _, l := range read().Sent {
		switch begun, begins := logs[l.To] != nil, l.Signal == ""; {
		case !begun && !begins:
			early = append(early, l)
		case begun != begins:
			logs[l.To] = append(logs[l.To], l.Value)
		}
	}
	s.w.Until("all sagas have finished", 5*time.Minute, simtest.That(func() bool { return len(s.finished) >= len(logs) }))
	s.w.Run(35 * time.Second) // let the last refusals, and any duplicates, arrive
	require.Equal(t, logs, s.finished)
	for _, r := range read().Returned {
		refused = append(refused, r.Letter)
	}
	bySaga := func(a, b letter) int { return strings.Compare(a.To, b.To) }
	slices.SortStableFunc(early, bySaga)
	slices.SortStableFunc(refused, bySaga)
	require.Equal(t, early, refused)
	s.w.Sometimes("a signal is refused", len(refused))
}
