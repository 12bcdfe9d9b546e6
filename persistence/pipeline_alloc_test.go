//go:build !race

package persistence

import (
	"context"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

// discardingJournal confirms every claim and append without an allocation.
type discardingJournal struct{ Journal }

func (*discardingJournal) Claim(context.Context, string, actor.Epoch) (uint64, error) { return 0, nil }

func (*discardingJournal) Submit(_ context.Context, _ string, _ actor.Epoch, _ []Event, done func(error)) bool {
	done(nil)
	return true
}

// storingCounter stores each command, and then calls stored.
type storingCounter struct {
	counter
	stored func(*actor.Context, int)
}

func (c storingCounter) Decide(_ int, command tick) Effect[int, tick] {
	return c.Persist(command).Then(c.stored)
}

func TestAStoredCommandStaysWithinItsAllocationBudget(t *testing.T) {
	sys, err := actor.NewSystem("test", actor.Config{Logger: new(zerolog.Nop())}) // the checks of package testkit allocate
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(t.Context())) }()
	stored := make(chan struct{}, 1)
	require.NoError(t, codec.Register[tick](sys.Registry(), "tick"))
	behaviour := storingCounter{stored: func(*actor.Context, int) { stored <- struct{}{} }}
	cfg := Config[int]{ID: "c", Journal: &discardingJournal{}}
	start := func() (store func()) {
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[tick] { return New(behaviour, cfg) })
		require.NoError(t, err)
		return func() {
			ref.Tell(tick{1000})
			<-stored
		}
	}
	running, fresh := testing.AllocsPerRun(1000, start()), testing.AllocsPerRun(1000, func() { start()() })
	require.LessOrEqual(t, running, 18.0, "to a running entity")
	require.LessOrEqual(t, fresh, 61.0, "to a new entity")
}
