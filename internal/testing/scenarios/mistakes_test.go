package scenarios_test

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// mistakes injects the mistakes that users make with sharding. Each kind is enabled in half of the
// worlds. A nil *mistakes injects none.
type mistakes struct {
	r *rand.Rand
	// slow, stuck and startFailureRate are the chances that a command takes up to 2 s, that it takes
	// up to a minute, and that an entity can't start.
	slow, stuck, startFailureRate float64
	// misconfigured is a node that shards with another number of shards, or not at all if that is 0.
	misconfigured *simtest.Node
	shards        int

	blocked, failed, misfits int
}

var errSick = errors.New("the entity can't start")

func drawMistakes(r *rand.Rand, nodes []*simtest.Node) *mistakes {
	m := &mistakes{r: r}
	for _, chance := range []struct {
		of   *float64
		most float64
	}{{&m.slow, 0.1}, {&m.stuck, 0.05}, {&m.startFailureRate, 0.3}} {
		if r.IntN(2) == 0 {
			*chance.of = r.Float64() * chance.most
		}
	}
	if r.IntN(2) == 0 {
		m.misconfigured, m.shards = nodes[r.IntN(len(nodes))], r.IntN(2)*(31+r.IntN(9))
	}
	return m
}

// end turns all mistakes off, and restarts the misconfigured node.
func (m *mistakes) end(w *simtest.World) {
	m.slow, m.stuck, m.startFailureRate = 0, 0, 0
	if misconfigured := m.misconfigured; misconfigured != nil {
		m.misconfigured = nil
		w.Crash(misconfigured)
		w.Restart(misconfigured)
	}
}

// shardsOn returns how many shards a node starts sharding with; 0 means that it doesn't.
func (m *mistakes) shardsOn(n *simtest.Node, right int) int {
	if m == nil || n != m.misconfigured {
		return right
	}
	m.misfits++
	return m.shards
}

// starts returns an error, with the probability startFailureRate, to make an entity's start fail.
func (m *mistakes) starts() error {
	if m != nil && m.r.Float64() < m.startFailureRate {
		m.failed++
		return errSick
	}
	return nil
}

// receives sometimes blocks, to simulate a slow or stuck command.
func (m *mistakes) receives(n *simtest.Node) {
	if m == nil {
		return
	}
	switch p := m.r.Float64(); {
	case p < m.stuck:
		m.blocked++
		sleep(n, time.Duration(m.r.Int64N(int64(time.Minute))))
	case p < m.stuck+m.slow:
		sleep(n, time.Duration(m.r.Int64N(int64(2*time.Second))))
	}
}

// mistaken is an entity that makes the injected mistakes.
type mistaken struct {
	*hosted
	node  *simtest.Node
	wrong *mistakes
}

func (e *mistaken) PreStart(ctx *actor.Context) error {
	if err := e.wrong.starts(); err != nil {
		return err
	}
	return e.hosted.PreStart(ctx)
}

func (e *mistaken) Receive(ctx *actor.Context, c command) {
	e.wrong.receives(e.node)
	e.hosted.Receive(ctx, c)
}

// The test combines slow and stuck entities, failing starts and misconfigured nodes with all kinds of
// faults. Nothing acknowledged is lost, answers are linearizable, and in the end every entity accepts
// commands. If no fault hides a node from the others, nothing runs twice either.
func TestUsersMistakesBreakNoPromise(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, func(w *simtest.World) {
		r := w.Rand("mistakes")
		swarm, strict := simtest.DrawSwarm(w.Rand("swarm")), r.IntN(3) > 0
		if strict {
			swarm = swarm.OnlyCrashes()
		}
		w.SetSwarm(swarm)
		s := newService(w, 5)
		s.wrong = drawMistakes(r, s.nodes)
		s.entities.Strict, s.clerks.Strict = strict, strict
		s.verifying = s.r.IntN(2) == 0
		s.exact = s.verifying || strict
		s.run(6, idCount)
		w.Chaos(2*time.Minute, s.nodes...)
		s.wrong.end(w)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(s.nodes...))
		s.all(2*time.Minute, idCount)
		s.stopped = true
		w.Run(20 * time.Second)
		w.Until("nothing lives twice", time.Second, s.entities.Single())
		w.Until("there is one clerk", time.Second, s.clerks.Single())
		s.audit()
		w.Sometimes("an entity was stuck", s.wrong.blocked)
		w.Sometimes("an entity failed at its start", s.wrong.failed)
		w.Sometimes("a node didn't fit", s.wrong.misfits)
	})
}
