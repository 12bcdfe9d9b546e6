package core_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/delivery/internal/core"
)

func forEntities(limit, entityMax int) *core.Producer[int] {
	return core.NewProducer[int](core.Settings{ID: 7, Type: "job", Max: limit, EntityMax: entityMax})
}

// invited returns the entities that are invited.
func invited(p *core.Producer[int]) (all []string) {
	for _, i := range p.Take().Invitations {
		all = append(all, i.Entity)
	}
	return all
}

func TestSendRespectsTheLimitsPerEntityAndInTotal(t *testing.T) {
	p := forEntities(5, 3)
	for _, step := range []struct {
		entity string
		ok     bool
	}{{"a", true}, {"a", true}, {"a", true}, {"a", false}, {"b", true}, {"b", true}, {"b", false}, {"c", false}} {
		_, ok := p.Send(core.Item{Entity: step.entity, Msg: "job"})
		require.Equal(t, step.ok, ok, step.entity)
	}
	require.True(t, p.Full())
	require.Equal(t, []string{"a", "b"}, invited(p))
}

// An entity is invited until it joins, at growing intervals. When it ends, it is invited
// again; but not at once if it never confirms anything.
func TestInvitationsToAnEntityBackOffUntilItConfirmsAMessage(t *testing.T) {
	p := forEntities(5, 3)
	p.Send(core.Item{Entity: "a", Msg: "job"})
	require.Equal(t, []string{"a"}, invited(p))
	var ticks []int
	for tick := range 100 {
		p.Tick()
		if len(invited(p)) > 0 {
			ticks = append(ticks, tick+1)
		}
	}
	require.Equal(t, []int{1, 3, 7, 15, 31, 63, 95}, ticks)

	join := core.Join{Attempt: 1, Type: "job", Window: 5, Flow: 1}
	p.Join(0, join)
	p.Take()
	p.Ended(0, nil)
	require.Empty(t, invited(p), "it has confirmed nothing")
	p.Join(1, join)
	p.Take()
	p.Pull(1, core.Pull{Stream: core.Stream{Producer: 7, Attempt: 1}, Confirmed: 1, UpTo: 6})
	p.Take()
	p.Send(core.Item{Entity: "a", Msg: "job"})
	p.Ended(1, nil)
	require.Equal(t, []string{"a"}, invited(p), "it works")
}

// An entity with work is invited now and then, so that its shard knows it is busy. An entity without
// work is dismissed.
func TestBusyEntitiesAreInvitedAndIdleOnesDismissed(t *testing.T) {
	p, c := forEntities(5, 3), core.NewConsumer("job", 5, 1)
	p.Send(core.Item{Entity: "a", Msg: "job"})
	_, _, todo := exchange(p, c, c.Tick())
	for range 9 {
		p.Tick()
		require.Empty(t, invited(p))
	}
	p.Tick()
	require.Equal(t, []string{"a"}, invited(p))
	exchange(p, c, c.Confirm(todo[0].Stream, todo[0].Seq))
	require.True(t, p.Idle())
	var dismissed []core.Send[int]
	for range 20 {
		p.Tick()
		dismissed = append(dismissed, p.Take().Sends...)
	}
	require.Len(t, dismissed, 1)
	require.True(t, c.Step(dismissed[0].Msg).Dismissed)

	late := core.NewConsumer("job", 5, 1)
	p.Join(1, late.Tick().Sends[0].(core.Join))
	require.True(t, late.Step(p.Take().Sends[0].Msg).Dismissed, "the flow is over")
	p.Join(2, core.Join{Attempt: 1, Type: "job", Window: 5})
	require.Contains(t, p.Take().Sends[0].Msg.(core.Refused).Problem, "entities")
}

// Messages are held back until they are stored, and those restored from an earlier run are sent first.
func TestMessagesAreHeldBackUntilTheyAreStored(t *testing.T) {
	p := core.NewProducer[int](core.Settings{ID: 7, Type: "job", Source: "jobs"})
	p.Join(0, core.Join{Attempt: 1, Type: "job", Window: 5})
	require.Equal(t, "jobs", p.Take().Sends[0].Msg.(core.Joined).Source)
	require.True(t, p.Full(), "it hasn't read its queue")
	require.False(t, p.Idle())
	p.Restore(8, []core.Item{{ID: 3, Msg: core.Stored{1}}, {ID: 8, Msg: core.Stored{1}}})
	p.Restore(0, nil) // a second Restore has no effect
	require.Equal(t, []uint64{3, 8}, ids(p.Take().Sends[0].Msg))
	id, ok := p.Send(core.Item{Msg: core.Stored{1}})
	require.True(t, ok)
	require.EqualValues(t, 9, id)
	require.Empty(t, p.Take().Sends)
	p.Stored([]core.Item{{ID: 9}})
	require.Equal(t, []uint64{9}, ids(p.Take().Sends[0].Msg))
}

// Changes arrive in batches of any size, and some arrive twice. The backlog always holds the messages
// that are sent but not confirmed.
func TestTheBacklogHoldsExactlyTheUnconfirmedMessagesInOrder(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 1))
		b, open, last := core.NewBacklog(), map[uint64]bool{}, uint64(0)
		for range 100 {
			var c core.Change
			for range r.IntN(4) {
				last++
				c.Sent = append(c.Sent, core.Item{ID: last, Entity: fmt.Sprint(last % 3), Msg: core.Stored{1}})
				open[last] = true
			}
			for id := range last {
				if open[id] && r.IntN(3) == 0 {
					c.Confirmed = append(c.Confirmed, id)
					delete(open, id)
				}
			}
			b = b.Apply(b.Unapplied(c))
			require.True(t, b.Unapplied(c).IsEmpty(), "a repetition has no effect")
		}
		require.Len(t, b.Open, len(open))
		items := b.Items()
		require.True(t, slices.IsSortedFunc(items, func(x, y core.Item) int { return int(x.ID) - int(y.ID) }))
		for _, i := range items {
			require.True(t, open[i.ID])
		}
		require.Equal(t, last, b.Last)
	}
}
