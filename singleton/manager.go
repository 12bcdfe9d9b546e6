package singleton

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/audit"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/sendable"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/ended"
	"github.com/troupe-go/troupe/internal/roster"
	"github.com/troupe-go/troupe/internal/warm"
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
	tick       struct{}
	restartDue struct{}
	forceStop  struct{}
	// leaseLost says that another node may get the lease soon.
	leaseLost struct{ why error }
	// flushExpired says that a leaving node has waited long enough for the next instance.
	flushExpired struct{}
	// vacant says that vacantFor is over.
	vacant struct{}
)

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
	lifecycle.BaseHost[actor.PID]
	*setup
	check sendable.Check // nil outside tests
	proxy proxy

	fitness

	leasing bool        // the lease is held or requested
	hold    *owner.Hold // under which the instance runs
	vacant  bool        // no member has the role
	// obstacle is what has kept the instance from running here: its lease, or its failure.
	obstacle error

	predecessor *succession // for the first instance on this node
	postponed   succession  // of an instance that has ended before all proxies had paused
	forced      bool        // the instance was stopped before it had finished its work

	transfer

	arrivals   backpressure.Progress // from the nodes of the proxies that haven't paused yet
	departures backpressure.Progress
	pausedAt   time.Time // when the proxy last got Pause, which a hand-over repeats while its messages move
	leaves     owner.Leaves
	handedOver bool // this node leaves, and runs no instance any more
}

var _ lifecycle.Host[actor.PID] = (*manager)(nil)

func newManager(s *setup) *manager {
	return &manager{setup: s, transfer: transfer{of: s}, proxy: proxy{name: s.name, core: s.core, bufferMax: s.bufferMax}}
}

func (m *manager) PreStart(ctx *actor.Context) error {
	m.proxy.buffer, m.unsent = newBuffer(ctx.System(), ctx.Self()), newUnsent(ctx)
	if !m.core.Idle() { // the instance stopped together with the previous manager
		m.leasing = m.lease != nil
		m.core.Stopped(ctx.Now())
		m.epoch.Store(nil)
	}
	m.check = access.System(ctx.System()).Sendable
	m.precondition = owner.PreconditionOf(ctx.System(), m.name)
	roster.SetEnded(m.core.Roster, ended.Of(ctx.System()).Has)
	m.proxy.bridge = bridge{sys: ctx.System(), manager: ctx.Self(), peers: failover.NewPeers(ctx.System(), m.connection)}
	m.subscribe(ctx.Self())
	suspicion.Of(ctx.System()).Subscribe(ctx.Self())
	ctx.Every(tickEvery, tick{})
	m.carryOut(ctx)
	return nil
}

// PostStop ends all waits.
func (m *manager) PostStop(ctx *actor.Context) {
	for _, e := range m.unsent.Remove(nil) {
		refuse(ctx, m.name, e, errNodeEnded)
	}
	m.proxy.close(ctx)
	m.absence.end(ctx, m.name)
	m.leaves.Complete()
	m.front.close()
}

// TakeUnhandled ends the waits whose requests are still in the mailbox.
func (m *manager) TakeUnhandled(end lifecycle.End[actor.PID]) {
	for i, left := range end.Messages {
		switch msg := left.Msg.(type) {
		case *lookup:
			msg.done.Open()
		case *owner.Leave:
			m.leaves.Add(msg)
		default:
			continue
		}
		end.Messages[i].Taken = true
	}
	m.leaves.Complete()
}

// Receive handles the protocol, changes of the membership, and messages of users.
func (m *manager) Receive(ctx *actor.Context) {
	now, handled := ctx.Now(), 0
	access.Turn(ctx).Release() // only the instance handles requests
	switch msg := ctx.Message().(type) {
	case cluster.Change:
		m.members(ctx, msg.View)
	case vacant:
		ctx.Log().Warn().Str("singleton", m.name).Str("role", m.core.Role).
			Msg("no member has the role of the singleton, so it runs nowhere and messages to it wait: start a node with the role, or correct the role")
	case restartDue:
		m.core.Tick(now)
	case tick:
		m.tick(ctx, now)
		if queued, _, _ := ctx.Self().Pending(); queued == 0 {
			handled = math.MaxInt // also those that weren't for the instance
		}
	case core.Pause:
		m.pausedAt = now
		m.proxy.settle(ctx, msg.From)
		m.core.Message(now, msg)
	case core.HandOverToMe, core.HandOverDone, core.Where, core.Here, core.Paused, core.Unfit, core.Fitness, core.Yielded, core.Claim, core.Offer:
		m.core.Message(now, msg)
	case carried:
		m.proxy.accept(ctx, envelope{msg: access.Turn(ctx).Carry(msg.Msg), from: asker.Peek(ctx)})
	case unhandled, succession, passOn, successionEnded, successionDue:
		m.receiveSuccession(ctx)
	case flush:
		m.proxy.flushes = append(m.proxy.flushes, ctx.Sender())
	case connectionFree:
		m.proxy.flush(ctx)
	case suspicion.Set:
		m.proxy.reviewHost(ctx, func() { m.proxy.bridge.peers.Suspect(msg) })
	case instanceStarted:
		m.obstacle = nil
		m.proxy.flush(ctx)
	case actor.Terminated:
		if l := m.proxy.life; l != nil && msg.Ref == l.pid {
			m.terminated(ctx, msg.Cause)
		}
	case forceStop:
		m.forceStop(ctx)
	case leaseLost:
		if !m.hold.Valid() && m.proxy.life != nil {
			ctx.Log().Warn().Str("singleton", m.name).Err(msg.why).Msg("the lease is lost; the instance stops")
			m.stop(ctx, true)
		}
	case *lookup:
		m.proxy.lookUp(ctx, msg)
	case *owner.Leave:
		m.leaves.Add(msg)
		m.core.Leave(now)
	case owner.Force:
		m.forceLeave(ctx)
	case flushExpired:
		m.endFlush(ctx)
	default:
		handled = 1
		if m.check != nil {
			m.check("singleton "+m.name, msg, asker.Peek(ctx))
		}
		m.proxy.deliver(ctx, envelope{msg: access.Turn(ctx).Carry(msg), from: asker.Peek(ctx)})
		if m.proxy.buffer.Len() == 1 {
			m.diagnosis.update(ctx.System(), &m.proxy, m.obstacle)
		}
	}
	m.balancer.receive(ctx)
	m.carryOut(ctx)
	m.front.update(&m.proxy, handled)
}

// tick advances the protocol's timeouts, and reviews what keeps the instance from running.
func (m *manager) tick(ctx *actor.Context, now time.Time) {
	m.noteTransit(ctx)
	m.core.Tick(now)
	m.balancer.tick(ctx)
	m.proxy.reviewHost(ctx, m.proxy.bridge.peers.Review)
	if !m.proxy.bridge.peers.IsCalm(now) && m.proxy.bridge.kept.IsWaiting() {
		m.proxy.flush(ctx)
	}
	if m.review(now, m.core) {
		ctx.Log().Warn().Str("singleton", m.name).Msg("this node can't write its lease, and yields the singleton to a host that can")
	}
	m.diagnose(ctx)
	m.absence.update(ctx, &m.proxy, m.obstacle)
}

// forceStop stops an instance that hasn't finished its work in time.
func (m *manager) forceStop(ctx *actor.Context) {
	if m.proxy.life != nil {
		ctx.Log().Warn().Str("singleton", m.name).Stringer("after", m.maxStop).
			Msg("instance has not stopped in time; stopping it without handling its queued messages")
		m.stop(ctx, true)
	}
}

// forceLeave stops the instance, or its wait for a lease, because the time for the hand-over is up.
func (m *manager) forceLeave(ctx *actor.Context) {
	m.leaves.Force()
	m.stopHolding(ctx)
	if !m.core.Idle() && !m.succeeding {
		m.stop(ctx, true)
	}
}

// diagnose updates why messages wait. Askers on other nodes can't look that up, so their asks fail
// with the cause just before they would time out.
func (m *manager) diagnose(ctx *actor.Context) {
	m.diagnosis.update(ctx.System(), &m.proxy, m.obstacle)
	if m.obstacle == nil || m.proxy.life != nil || m.proxy.buffer.Len() == 0 {
		return
	}
	limit := ctx.Now().Add(2 * tickEvery)
	m.proxy.refuseAsks(ctx, fmt.Errorf("%w: %v", actor.ErrTimeout, m.obstacle), func(asker actor.PID) bool {
		deadline, known := actor.AskDeadline(asker)
		return known && !asker.IsLocal() && deadline.Before(limit)
	})
}

func (m *manager) members(ctx *actor.Context, v membership.View) {
	m.proxy.bridge.peers.Members(v)
	m.core.Members(ctx.Now(), uint64(v.Created), v.Members())
	ctx.After(m.core.Margin, tick{}) // then the hosts that have gone with this change are over
	roster := m.core.Roster
	m.proxy.hostLeaves = slices.ContainsFunc(roster.Hosts(), func(h membership.Member) bool {
		return h.Status == membership.Leaving || h.Status == membership.Exiting
	})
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
	m.proxy.answerFlushes(ctx.System())
	if m.leasing && m.core.Idle() && !m.core.Oldest() { // the oldest starts the next instance under the same lease
		m.release(ctx)
	}
	if m.proxy.life == nil {
		m.leaves.NoteIdle()
	}
	if m.handedOver && !m.awaitsSuccessor() {
		m.stopHolding(ctx)
		m.leaves.Complete()
	}
}

// endFlush ends the wait for the next instance, unless the buffer is on its way there.
func (m *manager) endFlush(ctx *actor.Context) {
	m.stopHolding(ctx)
	if m.proxy.buffer.IsPaced() {
		ctx.After(m.core.Retry, flushExpired{})
		return
	}
	m.leaves.Complete()
}

// stopHolding leaves the held messages to the connection, because this node can't wait for their host any longer.
func (m *manager) stopHolding(ctx *actor.Context) {
	wasHeld := m.proxy.peer().IsHeld()
	m.proxy.bridge.peers.StopHolding()
	if wasHeld {
		m.proxy.flush(ctx)
	}
}

// awaitsSuccessor reports whether this node has buffered messages that the next instance can get.
func (m *manager) awaitsSuccessor() bool {
	next, ok := m.core.Roster.Oldest()
	return m.proxy.buffer.Len() > 0 && ok && next.Node != m.core.Self && !next.Status.Closing()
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
	case core.CheckFitness:
		m.checkFitness(ctx, e.For)
	case core.LeaveDone:
		m.handedOver = true
		ctx.After(max(3*m.core.Retry, m.silence+m.core.Retry), flushExpired{}) // the proxy looks for the next instance once per Retry
	case core.PhaseChanged:
		ctx.Log().Debug().Str("singleton", m.name).Stringer("from", e.From).Stringer("to", e.To).Msg("singleton manager changes phase")
	}
}

// checkFitness tells a host whether this node could run the instance.
func (m *manager) checkFitness(ctx *actor.Context, asker membership.Node) {
	if m.leasing {
		return // a probe would end this node's own request
	}
	m.probe(ctx, m.lease, func(fit bool) {
		ctx.Tell(managerAt(ctx.System(), asker, m.name), core.Fitness{From: m.core.Self, Fit: fit})
	})
}

// start starts the instance, once it has its lease if it needs one.
func (m *manager) start(ctx *actor.Context, epoch actor.Epoch) {
	if m.lease == nil {
		m.run(ctx, epoch)
		return
	}
	self := ctx.Self()
	m.probing = false // the request below ends a probe
	m.leasing, m.obstacle = true, errors.New("the instance waits for its lease: the store hasn't answered yet")
	m.lease.Acquire(ctx, owner.Request{
		RetryEvery: m.core.Retry,
		Lost:       func(why error) { self.Tell(leaseLost{why}) },
		Failed: func(err error) {
			m.storeErr = err
			if errors.Is(err, lease.ErrHeld) {
				m.storeErr = nil
			}
			m.obstacle = fmt.Errorf("the instance waits for its lease: %w", err)
			ctx.Log().Info().Str("singleton", m.name).Err(err).Msg("the instance waits for its lease")
		},
		Granted: func(hold *owner.Hold) {
			m.hold, m.storeErr = hold, nil
			m.run(ctx, epoch, m.guard(hold))
			m.proxy.answerLookups()
			m.carryOut(ctx)
		},
	})
}

// guard checks the singleton's lease before each message of the instance. After a pause of the process, the
// instance's timers may be due before the manager has heard of the loss.
func (m *manager) guard(hold *owner.Hold) actor.Intercept {
	return func(ctx *actor.Context, msg any, next func(any)) {
		if hold.Valid() {
			next(msg)
			return
		}
		refuse(ctx, m.name, envelope{msg: msg, from: asker.Peek(ctx)}, lease.ErrLost)
		ctx.Stop(ctx.Self())
	}
}

func (m *manager) release(ctx *actor.Context) {
	m.leasing, m.storeErr, m.obstacle = false, nil, nil
	m.lease.Release(ctx, func(err error) {
		if err != nil {
			ctx.Log().Warn().Str("singleton", m.name).Err(err).Msg("the lease could not be given back; the next instance waits until it has run out")
		}
	})
}

func (m *manager) run(ctx *actor.Context, epoch actor.Epoch, guards ...actor.SpawnOption) {
	l := &life{name: m.name, sys: ctx.System()}
	// Under a lease, another cluster may have run an instance in between.
	if s := m.predecessor; s != nil && (m.lease == nil || m.hold.Token() == s.Token+1) {
		l.inherited = s.State
	}
	m.predecessor, m.forced = nil, false
	pid, err := ctx.Spawn("instance", func() actor.Actor { return l.wrap(m.factory(epoch)) }, slices.Concat(guards, m.options)...)
	if err != nil {
		ctx.Log().Error().Str("singleton", m.name).Err(err).Msg("instance can't be started; it is tried again")
		m.obstacle = fmt.Errorf("the instance can't be started: %w", err)
		m.core.Stopped(ctx.Now())
		return
	}
	ctx.Log().Info().Str("singleton", m.name).Stringer("epoch", epoch).Msg("singleton starts here")
	l.pid, m.proxy.life = pid, l
	m.epoch.Store(&epoch)
	ctx.Watch(pid)
}

// stop stops the instance: now, or when it has finished the work that it has accepted.
func (m *manager) stop(ctx *actor.Context, now bool) {
	switch l := m.proxy.life; {
	case l == nil && !now && m.canHandOverBuffer():
		m.handOverBuffer(ctx)
	case l == nil: // it has failed, or waits for its lease or for the answer of its successor
		m.endSuccession()
		m.core.Stopped(ctx.Now())
	case now:
		m.forced = true
		l.moves.Store(true)
		ctx.Stop(l.pid)
	default:
		l.moves.Store(true)
		m.proxy.flushTo(l.offerEarly)
		if l.disposable.Load() {
			l.pid.Tell(actor.PoisonPill{})
		} else {
			l.pid.Tell(lifecycle.Drain{StashWithin: m.maxStop / 2})
		}
		ctx.AfterKey(forceStop{}, m.maxStop, forceStop{})
	}
}

// terminated passes on what the instance has left behind. failure is why it was stopped, or nil.
func (m *manager) terminated(ctx *actor.Context, failure error) {
	l := m.proxy.life
	m.proxy.life = nil
	m.epoch.Store(nil)
	ctx.CancelKey(forceStop{})
	if failure != nil {
		m.obstacle = fmt.Errorf("the instance has failed, and waits for the end of its backoff: %v", failure)
	}
	if _, unstarted := errors.AsType[*actor.StartError](failure); unstarted {
		m.proxy.refuseAsks(ctx, &actor.DeadLetterError{Reason: actor.DropStopped, Cause: failure}, func(actor.PID) bool { return true })
	}
	next, direct, ok := m.core.Successor()
	if !ok {
		m.proxy.requeue(ctx, l.unhandled...)
		p := access.System(ctx.System()).Supervision.PanicOf(failure)
		delay := m.core.StoppedBy(ctx.Now(), p)
		if p.InAsk || delay > 0 && m.core.Backoff.Max < m.core.Retry { // the delay may be much shorter than a tick
			ctx.After(delay, restartDue{})
		}
		return
	}
	s := succession{Token: m.hold.Token()}
	if direct && failure == nil && !m.forced && (m.lease == nil || m.hold.Valid()) {
		var err error
		if s.State, err = warm.Encode(ctx.System(), l.state); err != nil {
			ctx.Log().Warn().Str("singleton", m.name).Err(err).Msg("the state of the instance can't be passed on; the next instance starts cold")
		}
	}
	if endedEarly := failure != nil || m.core.Accepting(); endedEarly && !m.forced {
		m.postponed = s
		m.proxy.requeue(ctx, l.unhandled...)
		if !m.core.Accepting() { // otherwise the core asks for the stop when all proxies have paused
			m.stop(ctx, false)
		}
		return
	}
	if s.State == nil && len(l.unhandled) == 0 {
		m.core.Stopped(ctx.Now())
		return
	}
	m.sendUnhandled(ctx, l.unhandled, passOn{next, s})
}

// receiveSuccession handles the messages of both ends of a succession.
func (m *manager) receiveSuccession(ctx *actor.Context) {
	switch msg := ctx.Message().(type) {
	case unhandled:
		m.front.moved.Add(1)
		m.proxy.inherit(ctx, envelope{msg: access.Turn(ctx).Carry(msg.Msg), from: asker.Peek(ctx)})
	case succession:
		if !m.core.HasRun() { // else the state is older than that of this node's instance
			m.predecessor = &msg
		}
		ctx.Reply(true)
	case passOn:
		m.passOn(ctx, msg)
	case successionEnded:
		m.succeeded(ctx, msg.err)
	case successionDue:
		m.succeeded(ctx, actor.ErrTimeout)
	}
}

// canHandOverBuffer reports whether a host without an instance has something for its successor. If that successor hasn't
// answered the pause, it may be dead, so the buffer waits for the next instance instead.
func (m *manager) canHandOverBuffer() bool {
	next, _, ok := m.core.Successor()
	return ok && !slices.Contains(m.core.Pausing(), next) && (m.proxy.buffer.Len() > 0 || m.postponed.State != nil)
}

func (m *manager) handOverBuffer(ctx *actor.Context) {
	if m.leasing {
		m.release(ctx) // a late grant must not start an instance
	}
	next, direct, _ := m.core.Successor()
	if !direct {
		m.postponed.State = nil
	}
	buffered := slices.DeleteFunc(m.proxy.buffer.Remove(nil), func(e envelope) bool { return !m.proxy.bridge.pass(e) })
	m.sendUnhandled(ctx, buffered, passOn{next, m.postponed})
}

// succeeded lets the successor start, whether it has confirmed the succession or not.
func (m *manager) succeeded(ctx *actor.Context, err error) {
	if !m.succeeding {
		return
	}
	if err != nil {
		ctx.Log().Warn().Str("singleton", m.name).Err(err).Msg("the next node hasn't confirmed the state and the unhandled messages of the instance")
	}
	m.endSuccession()
	m.core.Stopped(ctx.Now())
}

// noteTransit makes a hand-over wait longer while its messages move between nodes. It is called at each tick.
func (m *manager) noteTransit(ctx *actor.Context) {
	if !m.proxy.located() && ctx.Now().Sub(m.pausedAt) < m.maxStop {
		m.front.moved.Add(1) // senders wait while the instance of another node finishes its work
	}
	pausing := m.core.Accepting() && len(m.core.Pausing()) > 0
	if pausing {
		m.leaves.Moved() // the core limits the wait for the proxies, and the instance has its full time afterwards
	}
	var arrivals uint64
	for _, n := range m.core.Pausing() {
		arrivals += actor.Arrivals(managerAt(ctx.System(), n, m.name))
	}
	arriving := m.arrivals.Changed(arrivals) && arrivals != 0
	departing := m.departures.Changed(backpressure.DeparturesOf(ctx.System()).Load())
	unread := m.successionRead != nil && !m.successionRead.IsOpen()
	if departing && unread {
		m.awaitConfirmation(ctx)
	}
	if arriving || departing && (unread || m.unsent.Len() > 0 || m.proxy.buffer.IsPaced()) {
		m.front.moved.Add(1)
		m.leaves.Moved()
		m.core.Progress(ctx.Now(), arriving)
	}
}
