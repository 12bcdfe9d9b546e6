package singleton

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

const simMargin = 3 * time.Second

var (
	nodeA = membership.Node{Addr: "a:1", UID: 1}
	nodeB = membership.Node{Addr: "b:1", UID: 2}
)

// managed is a fixture around the manager of node a, which runs an instance unless there is an older
// host.
type managed struct {
	manager actor.PID
	lease   *owner.Client
	work    lateExecutor
	started atomic.Int32
	ended   atomic.Int32
	handled atomic.Int32
	sys     *actor.System
	state   string // the warm state of the instances
}

// manage runs f with a manager, in virtual time. store holds the singleton's lease, or is nil if the
// singleton needs none.
func manage(t *testing.T, store lease.Store, f func(t *testing.T, m *managed)) {
	synctest.Test(t, func(t *testing.T) {
		quiet := zerolog.Nop()
		m := &managed{}
		sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet, Executor: &m.work})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(t.Context())) }()
		m.sys = sys
		s := &setup{
			name: "clerk", bufferMax: 10, maxStop: time.Second,
			core: core.New(core.Settings{Self: nodeA, Margin: simMargin, Retry: time.Second, PauseMax: time.Second, Backoff: actor.Backoff{Min: time.Second, Max: time.Second}}),
			factory: func(epoch actor.Epoch) incarnation {
				assert.False(t, epoch.IsZero())
				m.started.Add(1)
				return incarnation{Actor: counted{m}, state: warm.Of(&m.state)}
			},
			subscribe: func(actor.PID) {},
		}
		if store != nil {
			s.lease, err = owner.NewClient(sys, store, lease.Settings{Name: "clerk", Owner: "a"})
			require.NoError(t, err)
			m.lease = s.lease
		}
		m.manager, err = sys.Spawn("manager", func() actor.Actor { return newManager(s) })
		require.NoError(t, err)
		f(t, m)
	})
}

// lateExecutor is an executor that can start a function late, as a busy scheduler does.
type lateExecutor struct{ next atomic.Int64 }

// delayNext makes the next function begin after d.
func (e *lateExecutor) delayNext(d time.Duration) { e.next.Store(int64(d)) }

func (e *lateExecutor) Go(f func())         { time.AfterFunc(time.Duration(e.next.Swap(0)), f) }
func (*lateExecutor) Schedule(t actor.Task) { go t.Run() }

func (*lateExecutor) Wait(l *actor.Latch) {
	open := make(chan struct{})
	l.Notify(func() { close(open) })
	<-open
}

type counted struct{ m *managed }

type stopNow struct{}

func (i counted) Receive(ctx *actor.Context) {
	i.m.handled.Add(1)
	if ctx.Message() == (stopNow{}) {
		ctx.Stop(ctx.Self())
	}
}

func (i counted) PostStop(*actor.Context) { i.m.ended.Add(1) }

// see tells the manager which nodes are members, the oldest first. Node a has the up-number 2.
func (m *managed) see(older ...membership.Node) {
	members := []membership.Member{{Node: nodeA, Status: membership.Up, UpNumber: 2}}
	for _, n := range older {
		members = append(members, membership.Member{Node: n, Status: membership.Up, UpNumber: 1})
	}
	m.manager.Tell(cluster.Change{View: membership.ViewOf(membership.Assemble(7, members), nodeA)})
}

// An older host comes into view, so the instance has to stop. That host gives up the singleton at once,
// and the next instance starts here. Whatever was scheduled to stop the first instance must not stop
// the second.
func TestTheStopTimersOfAnInstanceDoNotStopItsSuccessor(t *testing.T) {
	manage(t, nil, func(t *testing.T, m *managed) {
		m.see()
		time.Sleep(2 * simMargin)
		require.EqualValues(t, 1, m.started.Load())
		m.see(nodeB)
		synctest.Wait()
		require.EqualValues(t, 1, m.ended.Load())
		m.manager.Tell(core.HandOverDone{From: nodeB, UpTo: 2})
		time.Sleep(time.Minute)
		require.EqualValues(t, 2, m.started.Load())
		require.EqualValues(t, 1, m.ended.Load())
	})
}

// Another owner holds the lease. By the time it releases the lease, this node no longer needs it.
func TestALeaseIsOnlyTriedForWhileTheInstanceIsWanted(t *testing.T) {
	store := lease.NewMemory()
	manage(t, store, func(t *testing.T, m *managed) {
		ctx := context.Background()
		taken := lease.Record{Version: 1, Owner: "b", Token: 1, TTL: time.Hour}
		require.NoError(t, store.Swap(ctx, "clerk", lease.Record{}, taken))
		m.see()
		time.Sleep(2 * simMargin)
		synctest.Wait() // an attempt has failed, and the next one is scheduled
		m.see(nodeB)
		synctest.Wait()
		free := lease.Record{Version: 2, Token: 1, TTL: time.Hour}
		require.NoError(t, store.Swap(ctx, "clerk", taken, free))
		time.Sleep(time.Minute)
		require.Zero(t, m.started.Load())
		now, err := store.Get(ctx, "clerk")
		require.NoError(t, err)
		require.Equal(t, free, now)

		m.manager.Tell(core.HandOverDone{From: nodeB, UpTo: 2})
		time.Sleep(time.Minute)
		require.EqualValues(t, 1, m.started.Load())
	})
}

// The instance is wanted, then not wanted, then wanted again. The calls that acquire and release the
// lease run on separate goroutines, so a call for the first instance may run after those for the
// second.
func TestALateOperationDoesNotTakeTheLeaseFromTheNextInstance(t *testing.T) {
	for title, c := range map[string]struct{ acquire, release time.Duration }{
		"the lease is acquired late": {acquire: 4 * simMargin},
		"the lease is released late": {release: simMargin},
	} {
		t.Run(title, func(t *testing.T) {
			manage(t, lease.NewMemory(), func(t *testing.T, m *managed) {
				m.work.delayNext(c.acquire)
				m.see()
				time.Sleep(2 * simMargin)
				synctest.Wait()
				m.work.delayNext(c.release)
				m.see(nodeB)
				synctest.Wait()
				m.manager.Tell(core.HandOverDone{From: nodeB, UpTo: 2})
				m.requireLeased(t)
			})
		})
	}
}

// The node begins to leave while the store works on its request for the lease.
func TestALeavingNodeRunsNoInstanceWithoutTheLease(t *testing.T) {
	store := &gated{Store: lease.NewMemory()}
	manage(t, store, func(t *testing.T, m *managed) {
		store.asked, store.open = make(chan struct{}, 1), make(chan struct{})
		m.see()
		<-store.asked
		leaving := []membership.Member{{Node: nodeA, Status: membership.Leaving, UpNumber: 2}}
		m.manager.Tell(cluster.Change{View: membership.ViewOf(membership.Assemble(7, leaving), nodeA)})
		synctest.Wait()
		close(store.open)
		m.requireLeased(t)
	})
}

// The instance's next message may come before the manager hears that the lease has expired.
func TestAnInstanceHandlesNoMessageWithoutItsLease(t *testing.T) {
	manage(t, lease.NewMemory(), func(t *testing.T, m *managed) {
		m.see()
		time.Sleep(2 * simMargin)
		m.manager.Tell("first")
		synctest.Wait()
		require.EqualValues(t, 1, m.handled.Load())
		require.NoError(t, m.lease.ReleaseAndWait(t.Context())) // the manager isn't told
		m.manager.Tell("second")
		synctest.Wait()
		require.EqualValues(t, 1, m.handled.Load())
		require.EqualValues(t, 1, m.ended.Load())
		m.requireLeased(t)
	})
}

// A state that arrives after this node's first instance has started is older than that instance's.
func TestALateStateIsNeverUsed(t *testing.T) {
	manage(t, nil, func(t *testing.T, m *managed) {
		m.see()
		time.Sleep(2 * simMargin)
		late := "stale"
		state, err := warm.Encode(m.sys, warm.Of(&late))
		require.NoError(t, err)
		m.manager.Tell(succession{State: state})
		m.manager.Tell(stopNow{})
		time.Sleep(2 * time.Second)
		synctest.Wait()
		require.EqualValues(t, 2, m.started.Load())
		require.Empty(t, m.state)
		require.EqualValues(t, 1, warm.Dropped(m.sys, warm.Outdated))
	})
}

// gated is a store that writes nothing until open is closed.
type gated struct {
	lease.Store
	asked, open chan struct{}
}

func (g *gated) Swap(ctx context.Context, name string, old, next lease.Record) error {
	select {
	case g.asked <- struct{}{}:
	default:
	}
	<-g.open
	return g.Store.Swap(ctx, name, old, next)
}

// requireLeased checks for a minute that no instance runs without the lease, and that one runs then.
func (m *managed) requireLeased(t *testing.T) {
	t.Helper()
	for range 600 {
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		held := m.lease.Held()
		require.True(t, held || m.started.Load() == m.ended.Load(), "an instance runs without the lease")
	}
	require.Equal(t, m.ended.Load()+1, m.started.Load())
}

func TestAManagerThatGivesUpItsSuccessorKeepsNoRequestOpen(t *testing.T) {
	manage(t, nil, func(t *testing.T, m *managed) {
		var asked atomic.Bool
		_, err := access.Spawner(m.sys).Spawn(managerName("clerk"), func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if _, ok := ctx.Message().(succession); ok {
					asked.Store(ctx.Sender().Location().Path != "") // names the request, as a connection would
				}
			})
		})
		require.NoError(t, err)
		m.state = "warm"
		silent := membership.Member{Node: membership.Node{Addr: m.sys.Addr(), UID: m.sys.UID()}, Status: membership.Up, UpNumber: 2}
		members := []membership.Member{{Node: nodeA, Status: membership.Up, UpNumber: 1}, silent}
		m.manager.Tell(cluster.Change{View: membership.ViewOf(membership.Assemble(7, members), nodeA)})
		time.Sleep(2 * simMargin)
		m.manager.Tell(&owner.Leave{})
		time.Sleep(warm.Timeout / 4) // before the request is repeated, which opens a second one
		require.True(t, asked.Load())
		require.Equal(t, 1, access.System(m.sys).Stats.TempNames())
		time.Sleep(warm.Timeout)
		require.Zero(t, access.System(m.sys).Stats.TempNames())
	})
}

func TestAStateIsDroppedIfAnotherOwnerHasHeldTheLease(t *testing.T) {
	manage(t, lease.NewMemory(), func(t *testing.T, m *managed) {
		former := "stale"
		state, err := warm.Encode(m.sys, warm.Of(&former))
		require.NoError(t, err)
		m.manager.Tell(succession{Token: 7, State: state})
		m.see()
		m.requireLeased(t)
		require.Empty(t, m.state)
		require.EqualValues(t, 1, warm.Dropped(m.sys, warm.LeaseGap))
	})
}
