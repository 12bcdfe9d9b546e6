package ticks_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/logbuffer"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

const ms = time.Millisecond

// The messages that the tests send.
type (
	start   struct{} // starts the program's timers
	request struct{} // arrives just before the move
	report  struct{} // is answered with the actor's books
)

// The messages of the programs' timers.
type (
	tick      struct{}
	otherTick struct{}
	expired   struct{ work actor.Work }
)

// books is the warm state.
type books struct {
	Started  bool // false after a cold start
	Open     int  // calls whose callbacks haven't run
	Answered int  // callbacks that have run
	Cut      int  // callbacks that have received actor.ErrMoved
	Flushed  bool // set by the programs that must finish something before they move
}

// program handles the messages of a subject. Each subject has its own, so it may keep variables.
type program func(s *subject, ctx *actor.Context, msg any)

// subject is the actor that moves.
type subject struct {
	books
	run   program
	stage *stage
}

func (s *subject) WarmState() handoff.State { return handoff.Of(&s.books) }

func (s *subject) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case report:
		ctx.Reply(s.books)
		return
	case expired:
		m.work.Cancel()
		return
	case start:
		s.Started = true
	case tick:
		s.stage.note(func(o *observations) { o.lastTick = ctx.Now() })
	}
	s.run(s, ctx, msg)
}

func (s *subject) Signal(ctx *actor.Context, signal any) { s.run(s, ctx, signal) }

func (s *subject) PostStop(ctx *actor.Context) {
	if s.Started {
		s.stage.note(func(o *observations) { o.stopped = ctx.Now() })
	}
}

// call starts work that takes d, unless it is cancelled. then, if given, runs in its callback.
func (s *subject) call(ctx *actor.Context, d time.Duration, then ...func()) actor.Work {
	return actor.GoWith(ctx, actor.WorkOptions{}, sleeps(d), s.callback(func(error) {
		for _, f := range then {
			f()
		}
	}))
}

// callback enters a new call in the books, and returns its callback, which ends by calling then.
func (s *subject) callback(then func(error)) func(struct{}, error) {
	s.Open++
	return func(_ struct{}, err error) {
		s.Open--
		s.Answered++
		if errors.Is(err, actor.ErrMoved) {
			s.Cut++
		}
		then(err)
	}
}

// untilCancelled is the duration of a call that only the actor ends.
const untilCancelled = time.Hour

func sleeps(d time.Duration) func(context.Context) (struct{}, error) {
	return func(ctx context.Context) (struct{}, error) {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		return struct{}{}, nil
	}
}

// kind is a way to host a subject.
type kind string

const (
	asEntity    kind = "entity"
	inWhole     kind = "whole shard"
	asWorker    kind = "daemon"
	asSingleton kind = "singleton"
)

var kinds = []kind{asEntity, inWhole, asWorker, asSingleton}

// stage is a cluster whose first node, a:1, hosts the subjects until the test moves them.
type stage struct {
	*clustertest.World
	t          *testing.T
	kind       kind
	newProgram func() program
	linger     time.Duration       // the LingerTimeout of the entities
	workers    int                 // the number of a daemon's workers; 0 means 1
	options    []actor.SpawnOption // for a singleton
	stateless  bool                // whether the subjects hide their warm state
	log        logbuffer.Buffer

	mu   sync.Mutex
	seen observations
}

// observations holds when the subjects last did something.
type observations struct{ lastTick, stopped time.Time }

func (s *stage) note(change func(*observations)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.seen)
}

func (s *stage) observed() (seen observations) {
	s.note(func(o *observations) { seen = *o })
	return seen
}

// host is a node of a stage.
type host struct {
	*cluster.Cluster
	t        *testing.T
	entities *sharding.Sharding[any] // nil unless the subjects are entities
	subject  func(number int) actor.Ref[any]
}

// add starts a node, and gives it time to register with the coordinator.
func (s *stage) add(addr string) *host {
	h := &host{t: s.t, Cluster: s.Open(addr, func(c *clustertest.Config) {
		c.System.Logger = new(zerolog.New(&s.log).Level(zerolog.WarnLevel))
	})}
	r := h.System().Registry()
	require.NoError(s.t, errors.Join(codec.Register[books](r, "books"), codec.Register[start](r, "start"),
		codec.Register[request](r, "request"), codec.Register[report](r, "report")))
	require.NoError(s.t, s.install(h, s.newSubject))
	s.AwaitUp(time.Minute)
	time.Sleep(3 * time.Second)
	return h
}

func (s *stage) newSubject() actor.Receiver[any] {
	warm := &subject{run: s.newProgram(), stage: s}
	if s.stateless {
		return stateless{warm}
	}
	return warm
}

func (s *stage) install(h *host, newSubject func() actor.Receiver[any]) (err error) {
	switch s.kind {
	case asSingleton:
		ref, err := singleton.Start(h.Cluster, singleton.Config[any]{Name: "subject", New: newSubject, Options: s.options})
		h.subject = func(int) actor.Ref[any] { return ref }
		return err
	case asWorker:
		daemon, err := sharding.StartDaemon(h.Cluster, sharding.DaemonConfig[any]{
			Name: "subject", Count: max(s.workers, 1), New: func(sharding.Worker) actor.Receiver[any] { return newSubject() },
		})
		h.subject = func(number int) actor.Ref[any] { return daemon.Ref(number) }
		return err
	}
	h.entities, err = sharding.Start(h.Cluster, sharding.Config[any]{
		Name: "subject", Shards: 1, WholeShards: s.kind == inWhole, LingerTimeout: s.linger,
		New: func(*sharding.Entity) actor.Receiver[any] { return newSubject() },
	})
	h.subject = func(number int) actor.Ref[any] { return h.entities.Ref(string(rune('A' + number))) }
	return err
}

// booksOf returns the state of a subject, wherever it runs.
func (h *host) booksOf(number int) books {
	got, err := actor.AskAs[books](h.t.Context(), h.subject(number), any(report{}))
	require.NoError(h.t, err)
	return got
}

// onStage runs a test with two nodes, after the subject has run its program on the first for a while.
func onStage(t *testing.T, s *stage, test func(t *testing.T, first, second *host)) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		s.World, s.t = w, t
		first := s.add("a:1")
		first.booksOf(0) // places the subject while there is only one node
		second := s.add("b:1")
		first.subject(0).Tell(start{})
		time.Sleep(4013 * ms) // not a multiple of any period, so the move doesn't coincide with a tick
		test(t, first, second)
	})
}

// coldStarts returns how many cold starts the nodes have logged.
func (s *stage) coldStarts() int { return strings.Count(s.log.String(), "starts cold") }

// droppedCallbacks returns how often the nodes have logged that a state has moved without a callback.
func (s *stage) droppedCallbacks() int { return strings.Count(s.log.String(), "without the callbacks") }
