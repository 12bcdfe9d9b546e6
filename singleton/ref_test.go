package singleton_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
)

func bufferOf(n int) func(*singleton.Config[any]) {
	return func(c *singleton.Config[any]) { c.BufferMax = n }
}

// handled waits a moment, and returns the numbers of the orders that the instance has handled.
func (w *world) handled() []int {
	time.Sleep(5 * time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.got
}

// groupOf returns a router whose only routee is to.
func groupOf(t *testing.T, to actor.PID) actor.PID {
	group, err := router.Group(to.System(), "group", router.RefsOf(to), router.RoundRobin{})
	require.NoError(t, err)
	synctest.Wait() // until then, the router accepts messages into its own mailbox
	return group
}

// sendWithoutAHost sends five orders with the function that sender returns, from a node that
// buffers three, and then starts a host. It returns the orders that the instance has handled.
func sendWithoutAHost(t *testing.T, sender func(t *testing.T, to actor.PID) func(order)) (handled []int) {
	inBubble(t, func(t *testing.T, w *world) {
		web := w.start("web:1", bufferOf(3), "web")
		w.AwaitUp(5 * time.Second)
		send := sender(t, web.ref)
		for n := range 5 {
			send(order{n})
		}
		time.Sleep(20 * time.Second) // a blocked sender gives up
		require.EqualValues(t, 2, web.System().Dropped(actor.DropBufferFull))
		w.up("a:1")
		handled = w.handled()
	})
	return handled
}

func TestAFullBufferRefusesSendersThatSeeTheResult(t *testing.T) {
	for name, send := range map[string]func(to actor.PID, m order) error{
		"TryTell":  func(to actor.PID, m order) error { return to.TryTell(m) },
		"TellFrom": func(to actor.PID, m order) error { return to.TellFrom(m, to) },
		"Offer":    func(to actor.PID, m order) error { return to.Offer(m, nil) },
	} {
		for route, through := range map[string]func(*testing.T, actor.PID) actor.PID{
			"directly":         func(_ *testing.T, to actor.PID) actor.PID { return to },
			"through a router": groupOf,
		} {
			t.Run(name+" "+route, func(t *testing.T) {
				require.Equal(t, []int{0, 1, 2}, sendWithoutAHost(t, func(t *testing.T, to actor.PID) func(order) {
					to = through(t, to)
					return func(m order) { require.Equal(t, m.N >= 3, errors.Is(send(to, m), actor.ErrMailboxFull)) }
				}))
			})
		}
	}
}

func TestAFullBufferKeepsTheNewestMessagesOfOtherSenders(t *testing.T) {
	byActor := func(pass func(ctx *actor.Context, to actor.PID)) func(*testing.T, actor.PID) func(order) {
		return func(t *testing.T, to actor.PID) func(order) {
			pid, err := to.System().Spawn("", func() actor.Actor { return actor.Func(func(ctx *actor.Context) { pass(ctx, to) }) })
			require.NoError(t, err)
			return func(m order) { pid.Tell(m) }
		}
	}
	byEvent := func(t *testing.T, to actor.PID) func(order) {
		require.NoError(t, actor.Subscribe[order](to.System(), to))
		return func(m order) { to.System().Publish(m) }
	}
	for name, sender := range map[string]func(t *testing.T, to actor.PID) func(order){
		"Tell":                      func(_ *testing.T, to actor.PID) func(order) { return func(m order) { to.Tell(m) } },
		"an actor's Tell":           byActor(func(ctx *actor.Context, to actor.PID) { ctx.Tell(to, ctx.Message()) }),
		"Forward":                   byActor(func(ctx *actor.Context, to actor.PID) { ctx.Forward(to) }),
		"an event":                  byEvent,
		"an event through a router": func(t *testing.T, to actor.PID) func(order) { return byEvent(t, groupOf(t, to)) },
		"a topic": func(t *testing.T, to actor.PID) func(order) {
			const orders = pubsub.Topic[order]("orders")
			require.NoError(t, orders.Subscribe(to.System(), actor.Narrow[order](to)))
			return func(m order) { require.NoError(t, orders.Publish(to.System(), m)) }
		},
		"a probe": func(t *testing.T, to actor.PID) func(order) {
			probe := testkit.NewProbe(t, to.System())
			return func(m order) { probe.Tell(to, m) }
		},
		"an ask": func(t *testing.T, to actor.PID) func(order) {
			return func(m order) {
				require.NoError(t, to.TellFrom(m, to.System().Promise(time.Minute, func(any, error) {}).PID()))
			}
		},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, []int{2, 3, 4}, sendWithoutAHost(t, sender)) })
	}
}

func TestAFullBufferKeepsTheNewestMessagesFromOtherNodes(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		web, other := w.start("web:1", bufferOf(3), "web"), w.start("other:1", nil, "web")
		w.AwaitUp(10 * time.Second)
		to := other.System().RefOf(web.ref.Location())
		for n := range 5 {
			require.NoError(t, to.TryTell(order{n}))
		}
		time.Sleep(time.Second)
		w.up("a:1")
		require.Equal(t, []int{2, 3, 4}, w.handled())
	})
}

func TestWithoutABufferTryTellIsRefusedUntilAnInstanceRuns(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", bufferOf(-1))
		require.ErrorIs(t, a.ref.TryTell(order{0}), actor.ErrMailboxFull)
		w.AwaitUp(5 * time.Second)
		time.Sleep(time.Second)
		require.NoError(t, a.ref.TryTell(order{1}))
		require.Equal(t, []int{1}, w.handled())
	})
}

func TestWithoutABufferOtherNodesFindEachInstance(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		hosts := w.up("a:1", "b:1")
		web := w.start("web:1", bufferOf(-1), "web")
		w.AwaitUp(20 * time.Second)
		time.Sleep(2 * time.Second)
		require.NoError(t, web.ref.TryTell(order{0}))
		web.mustBe("a:1")

		w.Stop(hosts[0].Cluster)
		time.Sleep(2 * time.Second)
		require.NoError(t, web.ref.TryTell(order{1}))
		web.mustBe("b:1")
		require.Equal(t, []int{0, 1}, w.handled())
	})
}

// askBriefly asks the singleton, and gives up after a second.
func (n *node) askBriefly() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err := actor.Ask(ctx, n.ref, whoIs{})
	return err
}

func TestAsksThatHaveTimedOutFreeTheirPlacesInTheBuffer(t *testing.T) {
	for _, size := range []int{1, 8} {
		inBubble(t, func(t *testing.T, w *world) {
			web := w.start("web:1", bufferOf(size), "web")
			w.AwaitUp(5 * time.Second)
			for range size {
				require.ErrorIs(t, web.askBriefly(), actor.ErrTimeout)
			}
			time.Sleep(time.Second)
			require.EqualValues(t, size, web.System().Dropped(actor.DropUnreachable))
			var sent []int
			for n := range size {
				require.NoError(t, web.ref.TryTell(order{n}))
				sent = append(sent, n)
			}
			w.up("a:1")
			require.Equal(t, sent, w.handled())
		})
	}
}

func TestTheDoctorMissesAnInstanceWhoseAsksHaveAllTimedOut(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		old := w.Open("old:1") // the oldest node doesn't start the singleton, so no instance runs
		w.AwaitUp(20 * time.Second)
		sender := w.up("new:1")[0]
		faults := component.FaultsOf(sender.System())
		require.ErrorIs(t, sender.askBriefly(), actor.ErrTimeout)
		time.Sleep(15 * time.Second)
		require.Len(t, faults.Faults(component.SingletonMissing), 1)

		w.Stop(old)
		time.Sleep(30 * time.Second)
		require.Empty(t, faults.Faults(component.SingletonMissing))
	})
}

// The buffer keeps shrinking as the asks expire, but that is no reason for a sender to go on waiting.
func TestExpiringAsksDoNotProlongTheWaitOfTell(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		web := w.start("web:1", bufferOf(40), "web")
		w.AwaitUp(5 * time.Second)
		for n := range 40 {
			web.ref.Tell(order{n})
		}
		var asks sync.WaitGroup
		defer asks.Wait()
		asks.Go(func() {
			for range 20 {
				_ = web.askBriefly()
				time.Sleep(time.Second / 2)
			}
		})
		began := time.Now()
		web.ref.Tell(order{40})
		require.Less(t, time.Since(began), 10*time.Second)
	})
}

func TestAHealthySingletonRefusesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		for _, addr := range []string{"a:1", "b:1"} {
			n := w.start(addr, bufferOf(3))
			w.AwaitUp(10 * time.Second)
			n.mustBe("a:1")
			time.Sleep(time.Second)
			for i := range 2000 {
				require.NoError(t, n.ref.TryTell(order{i}))
			}
		}
		require.Len(t, w.handled(), 4000)
	})
}

// The manager answers an Identify itself, so that message never uses the buffer.
func TestMessagesThatAreNotForTheInstanceUseNoCapacity(t *testing.T) {
	require.Equal(t, []int{0, 1, 2}, sendWithoutAHost(t, func(t *testing.T, to actor.PID) func(order) {
		for range 3 {
			_, err := actor.AskAs[actor.ActorIdentity](t.Context(), to, actor.Identify{})
			require.NoError(t, err)
		}
		time.Sleep(time.Second)
		return func(m order) { require.Equal(t, m.N < 3, to.TryTell(m) == nil) }
	}))
}
