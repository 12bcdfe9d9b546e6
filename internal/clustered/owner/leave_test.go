package owner

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// lateOwner has an actor that stops some time after the [Force], and a backlog that then takes some
// time to move.
type lateOwner struct {
	stopsAfter, moves time.Duration
	leaves            Leaves
}

type backlogMoves struct{ remaining time.Duration }

func (o *lateOwner) Receive(ctx *actor.Context) {
	const step = 100 * time.Millisecond
	switch m := ctx.Message().(type) {
	case *Leave:
		o.leaves.Add(m)
	case Force:
		o.leaves.Force()
		ctx.After(o.stopsAfter, backlogMoves{o.moves})
	case backlogMoves:
		o.leaves.NoteIdle()
		o.leaves.Moved()
		if m.remaining == 0 {
			o.leaves.Complete()
			return
		}
		ctx.After(step, backlogMoves{m.remaining - step})
	}
}

func TestAHandOverWaitsForTheBacklogOfAnActorThatStopsLate(t *testing.T) {
	const forcedAt, moves = 9 * time.Second, time.Minute
	for name, stopsAfter := range map[string]time.Duration{"in time for the force": 200 * time.Millisecond, "during a hold": 10 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				quiet := zerolog.Nop()
				sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
				require.NoError(t, err)
				pid, err := access.Spawner(sys).Spawn("owner", func() actor.Actor { return &lateOwner{stopsAfter: stopsAfter, moves: moves} })
				require.NoError(t, err)
				h := HandOver{Phase: actor.PhaseClusterExiting, What: "the test", Owner: pid, Stuck: func() string { return "" }}
				_, err = transit.AddStopTask(sys, h.Phase, "hand over", func(context.Context) error { return h.Run(sys) })
				require.NoError(t, err)
				began := time.Now()
				require.NoError(t, sys.Stop(context.Background()))
				require.GreaterOrEqual(t, time.Since(began), forcedAt+stopsAfter+moves)
			})
		})
	}
}
