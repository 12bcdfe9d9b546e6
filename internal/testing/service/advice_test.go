package service_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// An egg timer counts how often it has rung.
type (
	eggTimer struct{ persistence.Effects[int, any] }
	windUp   struct{ actor.Returns[int] }
	timeIsUp struct{ reminder.Delivery }
	hasRung  struct{}
)

func (b eggTimer) Decide(rings int, command any) persistence.Effect[int, any] {
	if m, ok := command.(timeIsUp); ok {
		return persistence.Reply(b.Persist(hasRung{}), m, reminder.Done{})
	}
	return persistence.Reply(b.Persist().Remind(persistence.Reminder{Name: "egg", After: time.Minute}), command.(windUp), rings)
}

func (eggTimer) Evolve(rings int, _ any) int { return rings + 1 }

func TestFollowingTheAdviceOfErrorsLeadsToAWorkingReminder(t *testing.T) {
	remind := func(n *troupe.Node) error {
		return errOf(troupe.Reminders(n, "timer", func(d reminder.Delivery) any { return timeIsUp{d} }))
	}
	start := func(t *testing.T, before ...func(*troupe.Node) error) actor.Ref[any] {
		var timers *troupe.Entities[any]
		troupetest.Start(t, func(n *troupe.Node) (err error) {
			require.NoError(t, n.Register(troupe.Named[windUp]("test.WindUp"), troupe.Named[timeIsUp]("test.TimeIsUp")))
			for _, call := range before {
				require.NoError(t, call(n))
			}
			timers, err = troupe.EventSourced(n, "timer", eggTimer{})
			return err
		})
		return timers.Ref("kitchen")
	}
	synctest.Test(t, func(t *testing.T) {
		_, err := actor.Ask(t.Context(), start(t), windUp{})
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, "the effect changes a reminder; call troupe.Reminders with the entities' name before troupe.EventSourced")
		require.ErrorContains(t, err, "pass -sql")
	})
	synctest.Test(t, func(t *testing.T) {
		_, err := actor.Ask(t.Context(), start(t, remind), timeIsUp{})
		require.ErrorContains(t, err, `pass troupe.Named[service_test.hasRung]("a.stable.name.v1") to Node.Register`)
	})
	synctest.Test(t, func(t *testing.T) {
		timer := start(t, remind, func(n *troupe.Node) error { return n.Register(troupe.Named[hasRung]("a.stable.name.v1")) })
		for want := range 2 {
			rings, err := actor.Ask(t.Context(), timer, windUp{})
			require.NoError(t, err)
			require.Equal(t, want, rings)
			time.Sleep(2 * time.Minute)
		}
	})
}
