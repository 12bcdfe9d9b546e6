package crashes_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed/feedtest"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

const (
	hostRole = "host"
	poison   = "poison" // the id of the item that crashes the process that handles it
)

// service runs one workload on five hosts, and on a sixth node that only submits items. The simulator
// restarts every process that exits.
type service struct {
	*simtest.World
	front  *simtest.Node
	submit submitFunc // submits an item from the front node
	topic  *feedtest.Topic

	takes       time.Duration            // how long the handling of each item takes
	crashesLeft int                      // the poison is harmless once this is 0
	crashes     []time.Duration          // the times at which the poison crashed a process
	done        map[string]time.Duration // when each item was first handled
	delays      []string                 // the log lines about delayed items
}

// submitFunc submits the item with the given id to the component under test.
type submitFunc func(ctx context.Context, id string) error

// node is one process of a service.
type node struct {
	*troupe.Node
	*service
	machine *simtest.Node
}

func start(w *simtest.World, load workload, cfg troupetest.Config) *service {
	w.StaysBusy()
	s := &service{World: w, topic: feedtest.NewTopic("jobs", 1), done: map[string]time.Duration{}}
	sim := troupetest.Simulate(w, func(n *troupe.Node) error { return s.setup(n, load) }, cfg)
	for i := range 5 {
		sim.Add(fmt.Sprint("host", i+1), hostRole)
	}
	s.front = sim.Add("front")
	w.Until("all nodes are up", time.Minute, w.AllUp(w.Nodes()...))
	w.Run(12 * time.Second)
	return s
}

func (s *service) setup(t *troupe.Node, load workload) error {
	n := &node{Node: t, service: s}
	for _, machine := range s.Nodes() {
		if machine.Addr() == t.Cluster().Self().Addr {
			n.machine = machine
		}
	}
	t.System().FollowLog(zerolog.WarnLevel, func(line actor.LogLine) {
		if strings.Contains(line.Message, "CrashLoopDelay") {
			s.delays = append(s.delays, string(line.Fields))
		}
	})
	registered := t.Register(troupe.Named[job]("test.Job.v1"), troupe.Named[order]("test.Order.v1"))
	submit, err := load.setup(n)
	if !t.HasRole(hostRole) {
		s.submit = submit
	}
	return errors.Join(registered, err)
}

// send submits items from the front node. It doesn't wait, because a crash may swallow the answer.
func (s *service) send(ids ...string) {
	for _, id := range ids {
		s.front.Go(func() { _ = s.submit(actor.WithAskTimeout(context.Background(), 30*time.Second), id) })
	}
}

func (s *service) awaitDone(id string, within time.Duration) {
	for end := s.Elapsed() + within; s.done[id] == 0 && s.Elapsed() < end; {
		s.Run(100 * time.Millisecond)
	}
	require.Contains(s.T(), s.done, id, "crashes: %v, delays: %v", s.crashes, s.delays)
}

// requireBackoffAfter checks that, after the given number of crashes, the time between crashes is at
// least 20 s, and that this minimum doubles with each further crash.
func (s *service) requireBackoffAfter(crashes int) {
	for i, delay := crashes, 20*time.Second; i < len(s.crashes); i, delay = i+1, 2*delay {
		require.GreaterOrEqual(s.T(), s.crashes[i]-s.crashes[i-1], delay, "crashes: %v", s.crashes)
	}
}

// handle stands for the application code that processes an item. The poison makes it crash the process.
func (n *node) handle(id string) {
	if n.takes > 0 && await.Sleep(context.Background(), n.System(), n.takes) != nil {
		return
	}
	if id == poison && n.crashesLeft > 0 {
		n.crashesLeft--
		n.crashes = append(n.crashes, n.Elapsed())
		n.machine.Exit("out of memory")
		_ = await.Sleep(context.Background(), n.System(), time.Hour) // unlike os.Exit, Exit returns
		return
	}
	if n.done[id] == 0 {
		n.done[id] = n.Elapsed()
	}
}
