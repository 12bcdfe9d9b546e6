package reading_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// damageWarnings counts the warnings about events that were damaged after a reader had applied them.
func (s *service) damageWarnings() *atomic.Int64 {
	var count atomic.Int64
	sys := s.node.System()
	sys.FollowLog(sys.LogLevel(""), func(l actor.LogLine) {
		if strings.Contains(l.Message, "damaged after a reader had applied it") {
			count.Add(1)
		}
	})
	return &count
}

func TestAFollowerSurvivesDamageToAnEventThatItHasApplied(t *testing.T) {
	for name, s := range map[string]*service{"event-sourced": {}, "durable": {durable: true}} {
		t.Run(name, func(t *testing.T) {
			journal := s.useSpy()
			s.run(t, func(t *testing.T) {
				warnings := s.damageWarnings()
				s.countSlowly(t, 3)
				f := s.follow(t, "a")
				before := f.next()
				journal.damaged.Store(before.Seq, true)
				time.Sleep(30 * time.Second) // the follower verifies its state several times
				synctest.Wait()
				require.Equal(t, before, s.follow(t, "a").next())

				s.count(t, "a", "x")
				require.Equal(t, 4, f.next().Value.Total)
				require.EqualValues(t, 1, warnings.Load())
			})
		})
	}
}

func TestAProjectionSurvivesDamageToAnEventThatItHasHandled(t *testing.T) {
	for name, stateBytes := range map[string]int{"in memory": 0, "in a checkpoint": 1} {
		t.Run(name, func(t *testing.T) {
			s := &service{}
			journal := s.useSpy()
			p := s.project(troupe.ProjectionConfig{StateBytes: stateBytes})
			s.run(t, func(t *testing.T) {
				warnings := s.damageWarnings()
				damaged := s.count(t, "a", repeated("x", 150)...)
				s.count(t, "b", "x")
				p.do(t, projection.CatchUp{})
				journal.damaged.Store(damaged, true)
				for i := range 3 {
					seq := s.count(t, "a", "x")
					s.count(t, "b", "x")
					p.do(t, projection.CatchUp{})
					state, _ := p.row("a", seq)
					require.Equal(t, 151+i, state.Value.Total)
				}
				require.EqualValues(t, 1, warnings.Load())
			})
		})
	}
}

func TestAFollowerFailsAtDamageThatItHasNotApplied(t *testing.T) {
	for name, s := range map[string]*service{"event-sourced": {}, "durable": {durable: true}} {
		t.Run(name, func(t *testing.T) {
			journal := s.useSpy()
			s.run(t, func(t *testing.T) {
				seq := s.count(t, "a", "x")
				f := s.follow(t, "a")
				f.next()
				journal.damaged.Store(seq, true)
				journal.damaged.Store(seq+1, true)
				s.count(t, "a", "x")
				require.ErrorIs(t, f.end(), persistence.ErrCorrupt)
			})
		})
	}
}
