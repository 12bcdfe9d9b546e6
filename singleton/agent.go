package singleton

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/audit"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/wire"
)

// tickEvery is how often an agent checks what is due.
const tickEvery = 200 * time.Millisecond

// Messages that the agent sends to itself.
type (
	tick      struct{}
	forceStop struct{}
	// tryLease tries to get the lease again.
	tryLease struct{ epoch actor.Epoch }
	// leaseLost says that another node may get the lease soon.
	leaseLost struct{ why error }
	// leaveNow begins the hand-over. gone opens when it is over, done also when its time
	// is up.
	leaveNow  struct{ done, gone *actor.Latch }
	leaveOver struct{}
)

// held is a message that waits for the instance to be found.
type held struct {
	msg  any
	from actor.PID
}

// agent is the actor that every node has for a singleton: both its manager and its proxy.
// It drives the core and carries out its effects.
type agent struct {
	setup
	core     *core
	instance actor.PID
	buffer   []held
	looks    []*look
	leaving  []leaveNow
	leasing  actor.Epoch // of the instance that is waiting for its lease
	releases int         // of the lease, in progress
	vacant   bool        // nobody has the role
}

// setup has everything that a new agent needs.
type setup struct {
	name      string
	settings  settings
	bufferMax int
	stopMax   time.Duration
	leaveMax  time.Duration // limit for a whole hand-over
	lease     *lease.Lease  // nil: no lease needed
	owned     *owned        // what the audit sees
	spawn     func(ctx *actor.Context, epoch actor.Epoch) (actor.PID, error)
	subscribe func(self actor.PID)
}

// owned is the epoch of the instance on this node; nil if there is none.
type owned struct{ atomic.Pointer[actor.Epoch] }

// claims is what this node reports to the audit.
func (o *owned) claims() []audit.Claim {
	epoch := o.Load()
	if epoch == nil {
		return nil
	}
	return []audit.Claim{{Shard: -1, Epoch: *epoch}}
}

// newAgent makes the agent. The core outlives it, because a restarted agent must continue
// to count its instances, not begin again.
func newAgent(s setup, c *core) *agent { return &agent{setup: s, core: c} }

// PreStart subscribes to the membership.
func (a *agent) PreStart(ctx *actor.Context) error {
	if a.core.running != notRunning { // the instance stopped together with the previous agent
		a.core.stopped(ctx.Now())
		a.owned.Store(nil)
	}
	a.subscribe(ctx.Self())
	ctx.Every(tickEvery, tick{})
	a.carryOut(ctx)
	return nil
}

// PostStop drops the messages that still wait, and ends all waits.
func (a *agent) PostStop(ctx *actor.Context) {
	for _, h := range a.buffer {
		ctx.System().Drop(ctx.Self(), h.msg, h.from, actor.DropStopped)
	}
	a.show()
	a.left()
}

// left ends the wait for this node's hand-over.
func (a *agent) left() {
	for _, l := range a.leaving {
		l.done.Open()
		l.gone.Open()
	}
	a.leaving = nil
}

// Receive handles the protocol, changes of the membership, and messages of users.
func (a *agent) Receive(ctx *actor.Context) {
	now := ctx.Now()
	switch m := ctx.Message().(type) {
	case cluster.Change:
		a.core.members(now, uint64(m.View.Created), m.View.Members())
		ctx.After(a.settings.margin, tick{}) // then the hosts that have gone with this change are over
		a.lookForRole(ctx)
	case vacant:
		a.reportVacancy(ctx)
	case tick:
		a.core.tick(now)
	case handOverToMe, handOverDone, where, here, pause, paused:
		a.core.message(now, m)
	case carried:
		a.arrived(ctx, m.Msg)
	case actor.Terminated:
		if m.Ref == a.instance {
			a.instance = actor.PID{}
			a.owned.Store(nil)
			ctx.CancelKey(forceStop{})
			a.core.stopped(now)
			if a.core.phase != phaseOldest {
				a.release(ctx) // else the next instance starts here, under the same lease
			}
		}
	case forceStop:
		if !a.instance.IsZero() {
			ctx.Log().Warn().Str("singleton", a.name).Stringer("after", a.stopMax).Msg("instance has not stopped in time; it is stopped without what waits for it")
			ctx.Stop(a.instance)
		}
	case tryLease:
		if m.epoch == a.leasing {
			a.acquire(ctx)
		}
	case leaseLost:
		if !a.instance.IsZero() {
			ctx.Log().Warn().Str("singleton", a.name).Err(m.why).Msg("the lease is lost; the instance stops")
			ctx.Stop(a.instance)
		}
	case *look:
		a.look(ctx, m)
	case leaveOver:
		for _, l := range a.leaving {
			l.done.Open()
		}
	case leaveNow:
		a.leaving = append(a.leaving, m)
		ctx.After(a.leaveMax, leaveOver{})
		a.core.leave(now)
	default:
		a.deliver(ctx, held{msg: actor.WithTrace(m, ctx.Trace()), from: ctx.Sender()})
	}
	a.carryOut(ctx)
}

// arrived takes a message that a proxy on another node has sent to the instance.
func (a *agent) arrived(ctx *actor.Context, msg any) {
	msg = actor.WithTrace(msg, ctx.Trace())
	switch {
	case !a.instance.IsZero() && (a.core.running == isRunning || a.core.running == isPausing):
		_ = a.instance.TellFrom(msg, ctx.Sender()) // if dropped, it is already counted
	case a.core.phase == phaseOldest: // the next instance is about to start
		a.deliver(ctx, held{msg: msg, from: ctx.Sender()})
	default:
		ctx.System().Drop(ctx.Self(), msg, ctx.Sender(), actor.DropStopped)
	}
}

// deliver sends a message to the instance, or buffers it.
func (a *agent) deliver(ctx *actor.Context, h held) {
	if a.found() && len(a.buffer) == 0 {
		a.send(ctx, h)
		return
	}
	if a.core.roster.SelfEnded() || a.bufferMax <= 0 {
		ctx.System().Drop(ctx.Self(), h.msg, h.from, actor.DropBufferFull)
		return
	}
	if len(a.buffer) >= a.bufferMax {
		// Drop the oldest message: its sender is the first to have given up.
		old := a.buffer[0]
		a.buffer[0] = held{}
		a.buffer = a.buffer[1:]
		ctx.System().Drop(ctx.Self(), old.msg, old.from, actor.DropBufferFull)
	}
	a.buffer = append(a.buffer, h)
	a.core.want(ctx.Now(), true)
}

// found reports whether messages can be sent: the location of the instance is known, and
// if that is this node, the instance has started.
func (a *agent) found() bool {
	host := a.core.proxy.host
	return host != (membership.Node{}) && (host != a.settings.self || !a.instance.IsZero())
}

func (a *agent) send(ctx *actor.Context, h held) {
	if a.core.proxy.host == a.settings.self {
		_ = a.instance.TellFrom(h.msg, h.from)
		return
	}
	msg, trace := wire.Untrace(h.msg)
	_ = a.peer(ctx, a.core.proxy.host).TellFrom(actor.WithTrace(carried{Msg: msg}, actor.Trace(trace)), h.from)
}

// peer returns the agent on another node.
func (a *agent) peer(ctx *actor.Context, n membership.Node) actor.PID {
	sys := ctx.System()
	return sys.RefOf(actor.Location{System: sys.Name(), Addr: n.Addr, UID: n.UID, Path: "/system/" + actorName(a.name)})
}

// carryOut carries out the core's effects in order, including those that result from
// them.
func (a *agent) carryOut(ctx *actor.Context) {
	for effects := a.core.take(); len(effects) > 0; effects = a.core.take() {
		for _, e := range effects {
			a.carry(ctx, e)
		}
	}
}

func (a *agent) carry(ctx *actor.Context, e effect) {
	switch e := e.(type) {
	case sendTo:
		ctx.Tell(a.peer(ctx, e.to), e.msg)
	case startInstance:
		a.start(ctx, e.epoch)
	case stopInstance:
		a.stop(ctx, e.now)
	case route:
		if e.host == a.core.proxy.host { // else the instance has been lost again since
			a.flush(ctx)
		}
	case leaveDone:
		a.left()
	case moved:
		if e.from == phaseOldest {
			a.release(ctx)
		}
		ctx.Log().Debug().Str("singleton", a.name).Stringer("from", e.from).Stringer("to", e.to).Msg("singleton manager changes phase")
	}
}

// flush sends the messages that have waited for the instance.
func (a *agent) flush(ctx *actor.Context) {
	if !a.found() {
		return
	}
	buffer := a.buffer
	a.buffer = nil
	for _, h := range buffer {
		a.send(ctx, h)
	}
	a.show()
	a.core.want(ctx.Now(), false)
}

// start starts the instance, once it has its lease if it needs one.
func (a *agent) start(ctx *actor.Context, epoch actor.Epoch) {
	if a.lease == nil {
		a.run(ctx, epoch)
		return
	}
	a.leasing = epoch
	a.acquire(ctx)
}

// acquire tries to get the lease for as long as the instance is wanted.
func (a *agent) acquire(ctx *actor.Context) {
	epoch, self := a.leasing, ctx.Self()
	actor.Go(ctx, func(ctx context.Context) (lease.Token, error) {
		return a.lease.Acquire(ctx, func(why error) { self.Tell(leaseLost{why}) })
	}, func(_ lease.Token, err error) {
		switch {
		case epoch != a.leasing:
			if err == nil && a.leasing.IsZero() {
				a.release(ctx) // no longer wanted
			}
		case err != nil:
			ctx.Log().Info().Str("singleton", a.name).Err(err).Msg("the instance waits for its lease")
			ctx.After(a.settings.retry, tryLease{epoch})
		case !a.keepsLease():
			ctx.Log().Info().Str("singleton", a.name).Msg("the lease ran out or was given back before the instance could start; it is asked for again")
			ctx.After(a.settings.retry, tryLease{epoch})
		default:
			a.leasing = actor.Epoch{}
			a.run(ctx, epoch)
			a.flush(ctx)
			a.carryOut(ctx)
		}
	})
}

// keepsLease reports whether an instance may rely on the lease that was just acquired. It may
// have run out since, and a release that was begun earlier may take effect later.
func (a *agent) keepsLease() bool {
	_, held := a.lease.Check()
	return held && a.releases == 0
}

// release releases the lease, unless an instance runs under it. It goes on when the agent
// stops, as it soon does on a node that leaves. The lease limits how long that takes.
func (a *agent) release(ctx *actor.Context) {
	if a.lease == nil || !a.instance.IsZero() {
		return
	}
	a.releases++
	actor.Go(ctx, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, a.lease.Release(context.WithoutCancel(ctx))
	}, func(_ struct{}, err error) {
		a.releases--
		if err != nil {
			ctx.Log().Warn().Str("singleton", a.name).Err(err).Msg("the lease could not be given back; the next instance waits until it has run out")
		}
	})
}

func (a *agent) run(ctx *actor.Context, epoch actor.Epoch) {
	pid, err := a.spawn(ctx, epoch)
	if err != nil {
		ctx.Log().Error().Str("singleton", a.name).Err(err).Msg("instance can't be started; it is tried again")
		a.core.stopped(ctx.Now())
		return
	}
	ctx.Log().Info().Str("singleton", a.name).Stringer("epoch", epoch).Msg("singleton starts here")
	a.instance = pid
	a.owned.Store(&epoch)
	ctx.Watch(pid)
}

func (a *agent) stop(ctx *actor.Context, now bool) {
	switch {
	case a.instance.IsZero():
		a.leasing = actor.Epoch{}
		a.core.stopped(ctx.Now())
	case now:
		ctx.Stop(a.instance)
	default:
		a.instance.Tell(actor.PoisonPill{})
		ctx.AfterKey(forceStop{}, a.stopMax, forceStop{})
	}
}
