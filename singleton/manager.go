package singleton

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/audit"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/owner"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

const (
	// tickEvery is how often a manager checks what is due.
	tickEvery = 200 * time.Millisecond
	// vacantFor is how long no member may have the singleton's role before the log says so.
	vacantFor = 10 * time.Second
)

// Messages that the manager sends to itself.
type (
	tick      struct{}
	forceStop struct{}
	// leaseLost says that another node may get the lease soon.
	leaseLost struct{ why error }
	// leaveExpired says that the time for the hand-over is up.
	leaveExpired struct{}
	// flushExpired says that a leaving node has waited long enough for the next instance.
	flushExpired struct{}
	// vacant says that vacantFor is over.
	vacant struct{}
)

// setup is the part of a manager that outlives a restart of its actor.
type setup struct {
	name      string
	core      *core.Core // a restarted manager must continue to count its instances
	bufferMax int
	stopMax   time.Duration
	leaveMax  time.Duration // limit for a whole hand-over
	lease     *owner.Client // nil: no lease needed
	// epoch is the epoch of the instance on this node; nil if there is none.
	epoch     atomic.Pointer[actor.Epoch]
	spawn     func(ctx *actor.Context, epoch actor.Epoch, options ...actor.SpawnOption) (actor.PID, error)
	subscribe func(self actor.PID)
}

// claims is what this node reports to the audit.
func (s *setup) claims() []audit.Claim {
	epoch := s.epoch.Load()
	if epoch == nil {
		return nil
	}
	return []audit.Claim{{Shard: -1, Epoch: *epoch}}
}

// manager is the actor that every node has for a singleton. It drives the core, runs the instance
// when it is this node's turn, and hosts the proxy.
type manager struct {
	*setup
	proxy proxy

	leasing bool        // the lease is held or requested
	hold    *owner.Hold // under which the instance runs
	vacant  bool        // no member has the role

	leaves     owner.Leaves
	handedOver bool // this node leaves, and runs no instance any more
}

func newManager(s *setup) *manager {
	return &manager{setup: s, proxy: proxy{name: s.name, core: s.core, bufferMax: s.bufferMax}}
}

// PreStart subscribes to the membership.
func (m *manager) PreStart(ctx *actor.Context) error {
	if !m.core.Idle() { // the instance stopped together with the previous manager
		m.leasing = m.lease != nil
		m.core.Stopped(ctx.Now())
		m.epoch.Store(nil)
	}
	m.subscribe(ctx.Self())
	ctx.Every(tickEvery, tick{})
	m.carryOut(ctx)
	return nil
}

// PostStop ends all waits.
func (m *manager) PostStop(ctx *actor.Context) {
	m.proxy.close(ctx)
	m.leaves.Complete()
}

// Receive handles the protocol, changes of the membership, and messages of users.
func (m *manager) Receive(ctx *actor.Context) {
	now := ctx.Now()
	switch msg := ctx.Message().(type) {
	case cluster.Change:
		m.members(ctx, msg.View)
	case vacant:
		ctx.Log().Warn().Str("singleton", m.name).Str("role", m.core.Role).
			Msg("no member has the role of the singleton, so it runs nowhere and messages to it wait: start a node with the role, or correct the role")
	case tick:
		m.core.Tick(now)
	case core.HandOverToMe, core.HandOverDone, core.Where, core.Here, core.Pause, core.Paused:
		m.core.Message(now, msg)
	case carried:
		m.proxy.accept(ctx, envelope{actor.WithTrace(msg.Msg, ctx.Trace()), ctx.Sender()})
	case actor.Terminated:
		if msg.Ref == m.proxy.instance {
			m.terminated(ctx)
		}
	case forceStop:
		if !m.proxy.instance.IsZero() {
			ctx.Log().Warn().Str("singleton", m.name).Stringer("after", m.stopMax).Msg("instance has not stopped in time; it is stopped without what waits for it")
			ctx.Stop(m.proxy.instance)
		}
	case leaseLost:
		if !m.hold.Valid() && !m.proxy.instance.IsZero() {
			ctx.Log().Warn().Str("singleton", m.name).Err(msg.why).Msg("the lease is lost; the instance stops")
			ctx.Stop(m.proxy.instance)
		}
	case *lookup:
		m.proxy.lookUp(ctx, msg)
	case *owner.Leave:
		m.leaves.Add(msg)
		ctx.After(m.leaveMax, leaveExpired{})
		m.core.Leave(now)
	case leaveExpired:
		m.leaves.Expire()
	case flushExpired:
		m.leaves.Complete()
	default:
		m.proxy.deliver(ctx, envelope{actor.WithTrace(msg, ctx.Trace()), ctx.Sender()})
	}
	m.carryOut(ctx)
}

// members takes a new view of the membership.
func (m *manager) members(ctx *actor.Context, v membership.View) {
	m.core.Members(ctx.Now(), uint64(v.Created), v.Members())
	ctx.After(m.core.Margin, tick{}) // then the hosts that have gone with this change are over
	roster := m.core.Roster
	if roster.SelfEnded() && !m.proxy.located() {
		m.proxy.close(ctx)
	}
	_, found := roster.Oldest()
	was := m.vacant
	m.vacant = !found && roster.Self().Status.IsUp()
	switch {
	case m.vacant && !was:
		ctx.AfterKey(vacant{}, vacantFor, vacant{})
	case !m.vacant && was:
		ctx.CancelKey(vacant{})
	}
}

// carryOut carries out the core's effects in order, including those that result from them. Then
// it releases what this node no longer needs.
func (m *manager) carryOut(ctx *actor.Context) {
	for effects := m.core.Take(); len(effects) > 0; effects = m.core.Take() {
		for _, e := range effects {
			m.carry(ctx, e)
		}
	}
	if m.leasing && m.core.Idle() && !m.core.Oldest() { // the oldest starts the next instance under the same lease
		m.release(ctx)
	}
	if m.handedOver && !m.awaitsSuccessor() {
		m.leaves.Complete()
	}
}

// awaitsSuccessor reports whether this node has buffered messages that the next instance can get.
func (m *manager) awaitsSuccessor() bool {
	next, ok := m.core.Roster.Oldest()
	return len(m.proxy.buffer) > 0 && ok && next.Node != m.core.Self && !next.Status.Closing()
}

func (m *manager) carry(ctx *actor.Context, e core.Effect) {
	switch e := e.(type) {
	case core.Send:
		ctx.Tell(managerAt(ctx.System(), e.To, m.name), e.Msg)
	case core.StartInstance:
		m.start(ctx, e.Epoch)
	case core.StopInstance:
		m.stop(ctx, e.Now)
	case core.Route:
		m.proxy.flush(ctx)
	case core.LeaveDone:
		m.handedOver = true
		ctx.After(3*m.core.Retry, flushExpired{}) // the proxy looks for the next instance once per Retry
	case core.PhaseChanged:
		ctx.Log().Debug().Str("singleton", m.name).Stringer("from", e.From).Stringer("to", e.To).Msg("singleton manager changes phase")
	}
}

// start starts the instance, once it has its lease if it needs one.
func (m *manager) start(ctx *actor.Context, epoch actor.Epoch) {
	if m.lease == nil {
		m.run(ctx, epoch)
		return
	}
	self := ctx.Self()
	m.leasing = true
	m.lease.Acquire(ctx, owner.Request{
		RetryEvery: m.core.Retry,
		Lost:       func(why error) { self.Tell(leaseLost{why}) },
		Failed: func(err error) {
			ctx.Log().Info().Str("singleton", m.name).Err(err).Msg("the instance waits for its lease")
		},
		Granted: func(hold *owner.Hold) {
			m.hold = hold
			m.run(ctx, epoch, m.guard(hold))
			m.proxy.flush(ctx)
			m.carryOut(ctx)
		},
	})
}

// guard checks the lease before each message of the instance. After a pause of the process, the
// instance's timers may be due before the manager has heard of the loss.
func (m *manager) guard(hold *owner.Hold) actor.Intercept {
	return func(ctx *actor.Context, msg any, next func(any)) {
		if hold.Valid() {
			next(msg)
			return
		}
		refuse(ctx, m.name, envelope{msg, ctx.Sender()}, lease.ErrLost)
		ctx.Stop(ctx.Self())
	}
}

func (m *manager) release(ctx *actor.Context) {
	m.leasing = false
	m.lease.Release(ctx, func(err error) {
		if err != nil {
			ctx.Log().Warn().Str("singleton", m.name).Err(err).Msg("the lease could not be given back; the next instance waits until it has run out")
		}
	})
}

func (m *manager) run(ctx *actor.Context, epoch actor.Epoch, options ...actor.SpawnOption) {
	pid, err := m.spawn(ctx, epoch, options...)
	if err != nil {
		ctx.Log().Error().Str("singleton", m.name).Err(err).Msg("instance can't be started; it is tried again")
		m.core.Stopped(ctx.Now())
		return
	}
	ctx.Log().Info().Str("singleton", m.name).Stringer("epoch", epoch).Msg("singleton starts here")
	m.proxy.instance = pid
	m.epoch.Store(&epoch)
	ctx.Watch(pid)
}

func (m *manager) stop(ctx *actor.Context, now bool) {
	switch instance := m.proxy.instance; {
	case instance.IsZero(): // it waits for its lease
		m.core.Stopped(ctx.Now())
	case now:
		ctx.Stop(instance)
	default:
		instance.Tell(actor.PoisonPill{})
		ctx.AfterKey(forceStop{}, m.stopMax, forceStop{})
	}
}

func (m *manager) terminated(ctx *actor.Context) {
	m.proxy.instance = actor.PID{}
	m.epoch.Store(nil)
	ctx.CancelKey(forceStop{})
	m.core.Stopped(ctx.Now())
}
