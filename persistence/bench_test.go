package persistence_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// discarding is a journal that confirms appends at once and keeps nothing, so that only the actor is measured.
type discarding struct{ persistence.Journal }

func (discarding) Submit(_ context.Context, _ string, _ actor.Epoch, _ []persistence.Event, done func(error)) bool {
	done(nil)
	return true
}

// tally is a behaviour whose commands, events and state are structs, so converting them to an interface
// would allocate.
type tally struct {
	persistence.Effects[tallied, tallied]
}

type (
	tallied struct{ Sum int }
	count   struct {
		actor.Returns[int]
		ID     persistence.CommandID
		Events int
	}
)

func (c count) CommandID() persistence.CommandID { return c.ID }

func (b tally) Decide(_ tallied, c count) persistence.Effect[tallied, tallied] {
	events := [...]tallied{{1000}, {2000}, {3000}}
	return persistence.ReplyWith(b.Persist(events[:c.Events]...), c, func(s tallied) int { return s.Sum })
}

func (tally) Evolve(s, e tallied) tallied { return tallied{s.Sum + e.Sum} }

func BenchmarkCommand(b *testing.B) {
	for _, c := range []struct {
		name               string
		events, remembered int
		state, withoutID   bool
	}{
		{name: "query"},
		{name: "event", events: 1},
		{name: "without an id", events: 1, withoutID: true},
		{name: "query without an id", withoutID: true},
		{name: "three events", events: 3},
		{name: "remembered", events: 1, remembered: 10},
		{name: "durable state", events: 1, state: true},
	} {
		b.Run(c.name, func(b *testing.B) {
			sys := system(b)
			require.NoError(b, codec.Register[tallied](sys.Registry(), "tallied"))
			cfg := persistence.Config[tallied]{ID: id, Journal: discarding{persistence.NewMemory()}, RememberCommands: c.remembered}
			ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[count] {
				if c.state {
					return persistence.NewState(tally{}, cfg)
				}
				return persistence.New(tally{}, cfg)
			})
			require.NoError(b, err)
			b.ReportAllocs()
			command := count{ID: persistence.CommandID{Key: "sender"}, Events: c.events}
			for b.Loop() {
				command.ID.Number++
				if c.withoutID {
					command.ID = persistence.CommandID{}
				}
				if _, err := actor.Ask(b.Context(), ref, command); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
