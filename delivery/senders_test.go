package delivery

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
)

// entityController returns a controller without an actor, and a function that makes an entity confirm
// its oldest message. All entities are played by one consumer, which joins anew for each confirmation.
func entityController(most, entityMost int) (c *controller, confirm func(entity string)) {
	c = &controller{entities: &entities{}, core: core.NewProducer[actor.PID](core.Settings{ID: 1, Max: most, EntityMax: entityMost})}
	flows, attempt := map[string]uint64{}, uint64(0)
	return c, func(entity string) {
		for _, i := range c.core.Take().Invitations {
			flows[i.Entity] = i.Invite.Flow
		}
		attempt++
		c.core.Join(actor.PID{}, core.Join{Attempt: attempt, Window: 1, Flow: flows[entity]})
		for _, i := range c.core.Take().Invitations {
			flows[i.Entity] = i.Invite.Flow
		}
		c.pulled(actor.PID{}, core.Pull{Stream: core.Stream{Producer: 1, Attempt: attempt}, Confirmed: 1})
	}
}

func TestBlockedSendersAreAcceptedOldestFirst(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		c, confirm := entityController(6, 2)
		// The reference scans all waiting senders after each step.
		reference, confirmInReference := entityController(6, 2)
		var waiting []*waiter
		for range 500 {
			entity := strconv.Itoa(random.IntN(5))
			switch step := random.IntN(10); {
			case step < 4:
				w := &waiter{item: core.Item{Entity: entity}}
				c.senders.add(w)
				waiting = append(waiting, w)
			case step < 7:
				confirm(entity)
				confirmInReference(entity)
			case step == 7:
				limit := random.IntN(8)
				c.core.SetOpenMax(limit)
				reference.core.SetOpenMax(limit)
			case len(waiting) == 0:
			case step == 8:
				at := random.IntN(len(waiting))
				c.senders.remove(waiting[at])
				waiting = slices.Delete(waiting, at, at+1)
			default:
				at := random.IntN(len(waiting))
				next := &waiter{item: waiting[at].item}
				c.senders.replace(waiting[at], next)
				waiting[at] = next
			}
			c.acceptWaiting()
			waiting = slices.DeleteFunc(waiting, func(w *waiter) bool {
				id, accepted := reference.core.Send(core.Item{Entity: w.item.Entity})
				require.Equal(t, id, w.item.ID, "seed %d", seed)
				return accepted
			})
			require.True(t, slices.Equal(waiting, c.senders.all()), "seed %d", seed)
		}
		require.Greater(t, c.core.LastID(), uint64(30))
	}
}

func TestSendersOfFullEntitiesAreNotVisitedAgain(t *testing.T) {
	c, confirm := entityController(1000, 1)
	for i := range 1000 {
		c.senders.add(&waiter{item: core.Item{Entity: strconv.Itoa(i % 100)}})
	}
	c.acceptWaiting()
	require.Equal(t, 900, c.senders.count)
	require.Empty(t, c.senders.candidates)

	confirm("7")
	require.Len(t, c.senders.candidates, 1)
	c.acceptWaiting()
	require.Equal(t, 899, c.senders.count)
}

func BenchmarkAConfirmationAmongBlockedSenders(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			c, confirm := entityController(n, 1)
			block := func(entity string) {
				c.senders.add(&waiter{item: core.Item{Entity: entity}})
				c.acceptWaiting()
			}
			entities := n / 10
			for i := range n {
				block(strconv.Itoa(i % entities))
			}
			for i := 0; b.Loop(); i++ {
				confirm(strconv.Itoa(i % entities))
				block(strconv.Itoa(i % entities))
			}
			require.Equal(b, n-entities, c.senders.count)
		})
	}
}
