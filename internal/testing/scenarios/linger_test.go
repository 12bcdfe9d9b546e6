package scenarios_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// working is a tally that starts long work for some of its commands.
type working struct {
	*hosted
	node    *simtest.Node
	service *service
}

func (t *working) Receive(ctx *actor.Context, c command) {
	if s := t.service; !s.stopped && s.r.IntN(8) == 0 {
		workFor(ctx, time.Duration(s.r.Int64N(int64(s.workMax))), func() {})
	}
	t.hosted.Receive(ctx, c)
}

func workFor(ctx *actor.Context, d time.Duration, then func()) {
	sys := ctx.System()
	actor.Go(ctx, func(c context.Context) (struct{}, error) { return struct{}{}, await.Sleep(c, sys, d) }, func(struct{}, error) { then() })
}

// This is like TestShardedPersistentEntitiesSurviveChaos, but entities are often busy when their shards
// move.
func TestEntitiesWithLongWorkSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	u := &tour{}
	defer func() { t.Log(u) }()
	simtest.Run(t, 1, func(w *simtest.World) {
		r := w.Rand("swarm")
		swarm, strict := simtest.DrawSwarm(r), r.IntN(2) == 0
		if strict {
			swarm = swarm.OnlyCrashes()
		}
		survive(w, u, swarm, strict, func(s *service) { s.workMax = 18 * time.Second })
	})
}

// prompt is a message of a sender to a session. It starts work if Work isn't 0.
type prompt struct {
	Sender string
	N      int
	Work   time.Duration
}

// sessions is a cluster whose entities get numbered messages from two nodes.
type sessions struct {
	w          *simtest.World
	live       *simtest.Instances
	regions    map[*simtest.Node]*sharding.Sharding[prompt]
	shards     int
	sent, last map[string]int // by sender and entity
	handled    int
	total      int
	started    int
	finished   int
	lingered   int
	stopped    bool
}

type session struct {
	*sessions
	node   *simtest.Node
	entity *sharding.Entity
}

func (s session) PreStart(*actor.Context) error {
	s.live.Began(s.node, s.entity.ID(), s.entity.Epoch())
	return nil
}

func (s session) PostStop(*actor.Context) { s.live.Ended(s.node, s.entity.ID()) }

func (s session) Receive(ctx *actor.Context, m prompt) {
	key := m.Sender + ">" + s.entity.ID()
	if m.N <= s.last[key] {
		s.w.Failf("%s got %d after %d on %s", key, m.N, s.last[key], s.node.Addr())
	}
	s.last[key] = m.N
	s.handled++
	if s.regions[s.node].Locate(s.entity.ID()).Node.Addr != s.node.Addr() {
		s.lingered++
	}
	if m.Work > 0 {
		s.started++
		workFor(ctx, m.Work, func() { s.finished++ })
	}
}

func newSessions(w *simtest.World) (s *sessions, hosts []*simtest.Node) {
	s = &sessions{
		w: w, live: simtest.NewInstances(w, "session", w.Members()), regions: map[*simtest.Node]*sharding.Sharding[prompt]{},
		shards: 1 + w.Rand("shards").IntN(8), sent: map[string]int{}, last: map[string]int{},
	}
	s.live.Strict = true
	nodes := fleet(w, 5, simtest.Clustered{Then: s.open})
	w.Until("all up", 10*time.Second, w.AllUp(nodes...))
	w.Run(3 * time.Second)
	for _, sender := range nodes[3:] {
		sender.Go(func() { s.send(sender) })
	}
	return s, nodes
}

func (s *sessions) open(n *simtest.Node, cl *cluster.Cluster) (err error) {
	if err := codec.Register[prompt](n.System().Registry(), "test.Prompt"); err != nil {
		return err
	}
	s.regions[n], err = sharding.Start(cl, sharding.Config[prompt]{
		Name: "session", Shards: s.shards, PassivateAfter: -1,
		New: func(e *sharding.Entity) actor.Receiver[prompt] { return session{s, n, e} },
	})
	return err
}

func (s *sessions) send(from *simtest.Node) {
	r := from.Rand("sender")
	for !s.stopped {
		id := fmt.Sprint("e", r.IntN(10))
		key := from.Addr() + ">" + id
		s.sent[key]++
		s.total++
		m := prompt{Sender: from.Addr(), N: s.sent[key]}
		if r.IntN(15) == 0 {
			m.Work = time.Duration(1 + r.Int64N(int64(7*time.Second)))
		}
		s.regions[from].Ref(id).Tell(m)
		sleep(from, time.Duration(r.IntN(80))*time.Millisecond)
	}
}

// disturb moves shards in quick succession. With crashes, a node dies during some of the moves.
func (s *sessions) disturb(nodes []*simtest.Node, crashes bool) {
	w, r := s.w, s.w.Rand("moves")
	for range 12 {
		n, to := nodes[r.IntN(3)], nodes[r.IntN(5)]
		operator, target, shard := s.regions[nodes[4]], to.Cluster().Self(), r.IntN(s.shards)
		nodes[4].Go(func() { _ = operator.Move(context.Background(), shard, target) }) // the shard may be moving already
		w.Run(time.Duration(r.IntN(1500)) * time.Millisecond)
		if r.IntN(4) > 0 {
			continue
		}
		before := n.Process()
		if crashes && r.IntN(3) > 0 {
			w.Crash(n)
			w.Run(time.Duration(r.IntN(15)) * time.Second)
			w.Restart(n)
		} else {
			n.Go(func() { n.System().BeginStop("restart") })
		}
		w.Until("it is back", time.Minute, simtest.That(func() bool { return n.Process() > before }))
		w.Until("all up again", time.Minute, w.AllUp(nodes...))
	}
	w.Run(15 * time.Second)
	s.stopped = true
	w.Run(20 * time.Second)
	w.Sometimes("an entity got a message on its former host", s.lingered)
}

// Shards move again and again while their entities work. No message is lost or overtaken, no work is cut off, and no
// entity runs twice.
func TestBusyShardsMoveWithoutLoss(t *testing.T) {
	short.Skip(t, "it is a stress test")
	simtest.Run(t, 2, func(w *simtest.World) {
		s, nodes := newSessions(w)
		s.disturb(nodes, false)
		require.Equal(w.T(), s.total, s.handled)
		require.Equal(w.T(), s.started, s.finished)
	})
}

// Nodes crash during the moves. Messages are lost, but none is overtaken, no entity runs twice, and all entities come back.
func TestBusyShardsSurviveCrashesDuringMoves(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		s, nodes := newSessions(w)
		s.disturb(nodes, true)
		before := s.handled
		nodes[4].Go(func() {
			for i := range 10 {
				s.regions[nodes[4]].Ref(fmt.Sprint("e", i)).Tell(prompt{Sender: "last", N: 1})
			}
		})
		w.Until("all entities get a message", 5*time.Second, simtest.That(func() bool { return s.handled == before+10 }))
	})
}
