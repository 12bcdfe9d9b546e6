package singleton_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/singleton"
)

// tripwire is a message that calls onTripwire when it is encoded, which lets a test cause a fault
// in the middle of a transfer.
type tripwire struct{ onTripwire func() }

func (m tripwire) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	if m.onTripwire != nil {
		m.onTripwire()
	}
	return b, nil
}

func (*tripwire) DecodeWire(codec.Scope, []byte) error { return nil }

// failedHost is a cluster in which the instance on a has failed, and waits for its restart. b is
// the next host, and e sends the orders.
type failedHost struct {
	*world
	a, b, e *node
	sent    []int
	stops   sync.WaitGroup
}

// withFailedHost runs test in such a cluster. If lazy is set, b hasn't started the singleton.
func withFailedHost(t *testing.T, backoff time.Duration, lazy bool, test func(*failedHost)) {
	inBubble(t, func(t *testing.T, w *world) {
		configure := w.Configure
		w.Configure = func(c *clustertest.Config) {
			configure(c)
			require.NoError(t, codec.Register[tripwire](c.System.Registry, "test.Tripwire"))
		}
		f := &failedHost{world: w}
		f.a = w.start("a:1", func(c *singleton.Config[any]) { c.Backoff = actor.Backoff{Min: backoff, Max: backoff} })
		w.AwaitUp(20 * time.Second)
		if lazy {
			f.b = &node{w: w, Cluster: w.Open("b:1")}
		} else {
			f.b = w.start("b:1", nil)
		}
		w.AwaitUp(20 * time.Second)
		f.e = w.up("c:1", "d:1", "e:1")[2]
		time.Sleep(5 * time.Second)
		f.e.mustBe("a:1")
		f.e.ref.Tell(fall{})
		f.send(f.e)
		defer f.stops.Wait()
		test(f)
	})
}

func (f *failedHost) send(from *node) {
	for range 10 {
		from.ref.Tell(order{len(f.sent)})
		f.sent = append(f.sent, len(f.sent))
	}
	time.Sleep(100 * time.Millisecond)
}

func (f *failedHost) leave(n *node) { f.stops.Go(func() { f.Stop(n.Cluster) }) }

// leaveWith makes node a leave, and calls fault when half of its messages have been sent.
func (f *failedHost) leaveWith(fault func()) {
	f.a.ref.Tell(tripwire{sync.OnceFunc(fault)})
	f.send(f.e)
	f.leave(f.a)
	time.Sleep(2 * time.Second)
}

func (f *failedHost) requireAllHandled() {
	f.stops.Wait()
	_, err := f.e.who()
	require.NoError(f.t, err)
	time.Sleep(3 * time.Second)
	f.mu.Lock()
	got := slices.Clone(f.got)
	f.mu.Unlock()
	require.Equal(f.t, f.sent, got)
}

func TestABacklogSurvivesTroubleWithTheSuccessor(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	for name, trouble := range map[string]func(*failedHost){
		"none":                  func(f *failedHost) { f.leaveWith(func() {}) },
		"it has died":           func(f *failedHost) { f.crash(f.b); f.leave(f.a) },
		"it dies":               func(f *failedHost) { f.leaveWith(func() { f.crash(f.b) }) },
		"the connection breaks": func(f *failedHost) { f.leaveWith(func() { f.Net.Break("a:1", "b:1") }) },
		"it leaves too":         func(f *failedHost) { f.leave(f.a); f.leave(f.b) },
		"it leaves as the messages arrive": func(f *failedHost) {
			f.leaveWith(func() { f.leave(f.b) })
		},
		"it is slow": func(f *failedHost) {
			f.leaveWith(func() { f.Stall(f.b.Cluster) })
			time.Sleep(4 * time.Second)
			f.Heal(f.b.Cluster)
		},
		"it leaves during the transfer": func(f *failedHost) {
			f.leaveWith(func() { f.Net.Stall("a:1", "b:1") })
			f.send(f.e)
			f.leave(f.b)
			time.Sleep(time.Second)
			f.Net.Heal("a:1", "b:1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFailedHost(t, time.Hour, false, func(f *failedHost) {
				trouble(f)
				f.send(f.e)
				f.requireAllHandled()
			})
		})
	}
}

func TestAMessageThatCantBeSentDoesntHoldUpTheBacklog(t *testing.T) {
	withFailedHost(t, time.Hour, false, func(f *failedHost) {
		f.a.ref.Tell(grow{}) // this type isn't registered
		f.leaveWith(func() {})
		f.requireAllHandled()
		require.EqualValues(f.t, 1, f.a.System().Dropped(actor.DropEncode))
	})
}

func TestABacklogWaitsUntilTheSuccessorStartsTheSingleton(t *testing.T) {
	withFailedHost(t, time.Hour, true, func(f *failedHost) {
		f.leave(f.a)
		time.Sleep(12 * time.Second)
		f.send(f.e)
		_, err := singleton.Start(f.b.Cluster, singleton.Config[any]{Name: "clerk", Role: "work",
			NewWithEpoch: func(e actor.Epoch) actor.Receiver[any] { return &clerk{w: f.world, node: "b:1", epoch: e} }})
		require.NoError(f.t, err)
		f.requireAllHandled()
	})
}

func TestABacklogThatNobodyAcceptsIsCounted(t *testing.T) {
	withFailedHost(t, time.Hour, true, func(f *failedHost) {
		began := time.Now()
		f.Stop(f.a.Cluster)
		require.Less(f.t, time.Since(began), 25*time.Second)
		require.GreaterOrEqual(f.t, int(f.a.System().Dropped(actor.DropStopped)), len(f.sent))
	})
}

func TestABacklogOutlivesItsSendersNode(t *testing.T) {
	withFailedHost(t, time.Hour, false, func(f *failedHost) {
		f.Stop(f.e.Cluster)
		f.e = f.up("f:1")[0]
		f.crash(f.b)
		f.leave(f.a)
		f.requireAllHandled()
	})
}

func TestALeavingSenderWaitsForTheEndOfABackoff(t *testing.T) {
	withFailedHost(t, 10*time.Second, false, func(f *failedHost) {
		f.send(f.b)
		f.leave(f.b)
		f.requireAllHandled()
	})
}

// stopWithin stops n with a deadline, and returns how long that took.
func (n *node) stopWithin(limit time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	began := time.Now()
	require.NoError(n.w.t, n.System().Stop(ctx))
	return time.Since(began)
}

func TestALeavingSenderWaitsForHalfOfItsDeadline(t *testing.T) {
	for _, limit := range []time.Duration{6 * time.Second, 15 * time.Second} {
		inBubble(t, func(t *testing.T, w *world) {
			w.Open("old:1") // the oldest node doesn't start the singleton, so no instance runs
			w.AwaitUp(20 * time.Second)
			sender := w.up("new:1")[0]
			sender.ref.Tell(order{})
			took := sender.stopWithin(limit)
			require.GreaterOrEqual(t, took, limit/2)
			require.Less(t, took, limit/2+2*time.Second)
		})
	}
}

func TestALeavingSenderWaitsForAHandOverThatEndsBeforeItsDeadline(t *testing.T) {
	for name, knowsHost := range map[string]bool{"it has sent before": true, "it sends for the first time": false} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				w.slow = 7 * time.Second
				nodes := w.up("a:1", "b:1", "c:1")
				host, sender := nodes[0], nodes[2]
				if knowsHost {
					sender.mustBe("a:1")
				}
				var stops sync.WaitGroup
				defer stops.Wait()
				stops.Go(func() { w.Stop(host.Cluster) })
				time.Sleep(time.Second)
				sender.ref.Tell(order{1})
				sender.stopWithin(10 * time.Second)
				require.Equal(t, []int{1}, w.handled())
			})
		})
	}
}

func TestADeadlineDoesNotCutTheTransferOfABacklogShort(t *testing.T) {
	withFailedHost(t, time.Hour, false, func(f *failedHost) {
		f.a.ref.Tell(tripwire{sync.OnceFunc(func() { f.Stall(f.b.Cluster) })})
		f.send(f.e)
		ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
		defer cancel()
		f.stops.Go(func() { _ = f.a.System().Stop(ctx) }) // the stop continues after its deadline
		time.Sleep(5 * time.Second)
		f.Heal(f.b.Cluster)
		require.Zero(t, f.a.System().Dropped(actor.DropStopped))
		f.requireAllHandled()
	})
}
