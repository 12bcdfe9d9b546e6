package cluster

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/admission"
	"github.com/troupe-go/troupe/cluster/internal/proof"
	"github.com/troupe-go/troupe/cluster/internal/removal"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/lifeline"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/ended"
	"github.com/troupe-go/troupe/remote"
)

// quarantineDelay is how long the last messages of a member that left are still accepted
// before its incarnation is quarantined.
const quarantineDelay = 5 * time.Second

// daemon is the actor that drives this node's membership core and downing. Their inputs
// arrive as messages, and it carries out their effects in order.
type daemon struct {
	c                 *Cluster
	core              *membership.Core
	downer            *downer
	remover           remover
	prover            *prover
	admitter          admitter
	cfg               Config
	heartbeats        actor.PID
	tickAt            time.Time
	asked             bool // the system has been told to stop because this node leaves
	over              bool
	pending           string // why this node isn't in a cluster yet
	comparer          comparer
	zones             *membership.ZoneTable
	others            []membership.Zone // what zones knows
	cutOff            []membership.Node // members of other zones that this node can't reach
	joinDeferLoggedAt time.Time         // when the log last said that a node has to wait, see mayReplace
	changedAt         time.Time         // the oldest change that some member may not have seen; zero: none

	subscribers []actor.PID
}

type (
	// tick says that the core or the downing resolver has something due.
	tick struct{}
	// compareDue says that it is time to compare declarations.
	compareDue struct{}
	// heartbeatStopped says that the heartbeat actor has handled all its messages.
	heartbeatStopped struct{}
	// quarantineDue ends the grace period of a member that left.
	quarantineDue struct{ node membership.Node }
)

const timerTick = "tick"

// joinDeferLogEvery bounds how often the log says that a node has to wait: it asks twice a second.
const joinDeferLogEvery = 10 * time.Second

func newDaemon(c *Cluster, core *membership.Core, cfg Config) (*daemon, error) {
	d := &daemon{c: c, core: core, cfg: cfg, comparer: comparer{c, newComparison(c.self)}}
	d.admitter = admitter{c: c, core: core, applicant: &admission.Applicant{}, decide: d.decided}
	zones := cfg.zoneTable(c.self)
	zones.Rand = c.sys.Rand("cluster/zones")
	d.zones = membership.NewZoneTable(zones)
	if err := d.comparer.declareOwn(cfg); err != nil {
		return nil, err
	}
	var err error
	d.remover = newRemover(c, d.step)
	if d.prover, err = newProver(c, d.proven); err != nil {
		return nil, err
	}
	if d.downer, err = newDowner(c, core, d.prover); err != nil {
		return nil, err
	}
	d.downer.step, d.downer.arm = d.step, d.arm
	return d, nil
}

// PreStart starts the heartbeat actor, subscribes to events of remoting and begins to
// join.
func (d *daemon) PreStart(ctx *actor.Context) error {
	var err error
	h := &heartbeatActor{c: d.c, daemon: ctx.Self(), state: newHeartbeatState(d.cfg.Heartbeat.withDefaults(), d.c.self), cfg: d.cfg.Heartbeat.withDefaults()}
	upwards := actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}
	if d.heartbeats, err = ctx.Spawn(heartbeatName, func() actor.Actor { return h }, upwards); err != nil {
		return err
	}
	ctx.WatchWith(d.heartbeats, heartbeatStopped{})
	actor.Subscribe[remote.Gone](d.c.sys, ctx.Self())
	actor.Subscribe[remote.DeclaredDead](d.c.sys, ctx.Self())
	actor.Subscribe[remote.NotConnected](d.c.sys, ctx.Self())
	actor.Subscribe[remote.Connected](d.c.sys, ctx.Self())
	actor.Subscribe[remote.ConnectionLost](d.c.sys, ctx.Self())
	actor.Subscribe[ended.Departure](d.c.sys, ctx.Self())
	actor.Subscribe[lifeline.Ended](d.c.sys, ctx.Self())
	ctx.EveryKey(compareDue{}, compareEvery, compareDue{})
	if !d.cfg.waits() {
		d.step(ctx, membership.Start{})
	}
	return nil
}

// PostStop ends the node if the daemon has failed.
func (d *daemon) PostStop(ctx *actor.Context) {
	if !d.over {
		d.finish(ctx, membership.Failed, "the cluster daemon has stopped")
	}
	d.c.silent.Open()
	d.c.stopped.Open()
}

func (d *daemon) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case membership.ZoneQuestion:
		if m.Zone != d.cfg.Zone {
			d.c.links.NoteContact()
		}
		d.stepZones(ctx, d.zones.Asked(ctx.Now(), m))
		d.arm(ctx)
	case membership.ZoneAnswer:
		d.stepZones(ctx, d.zones.Told(ctx.Now(), m))
		d.arm(ctx)
	case membership.Message:
		d.received(ctx, m)
	case admission.Application:
		d.noteReceived(ctx, m.Join)
		d.admitter.screen(ctx, m)
	case membership.Input:
		d.step(ctx, m)
	case Command:
		d.execute(ctx, m)
	case tick:
		d.tick(ctx)
	case removal.Input, proof.Notice, ended.Departure, lifeline.Ended:
		d.receiveEvidence(ctx)
	case remote.NotConnected:
		d.notConnected(ctx, m)
	case zoneLinksBroken:
		d.linksBroken(ctx, m.nodes)
	case remote.ConnectionLost:
		if m.Control {
			d.step(ctx, membership.Lost{Addr: m.Addr})
		}
	case remote.Connected:
		d.step(ctx, membership.Met{Node: membership.Node{Addr: m.Addr, UID: m.UID}})
	case remote.DeclaredDead:
		d.step(ctx, membership.QuarantinedBy{Node: membership.Node{Addr: m.By, UID: m.UID}})
	case remote.Gone:
		d.step(ctx, membership.Quarantined{Node: membership.Node{Addr: m.Addr, UID: m.UID}})
	case declared:
		d.comparer.declare(ctx, m.Declaration)
	case profile:
		if d.comparer.comparison.heard(m) && !d.over {
			d.comparer.sendProfile(m.From)
		}
	case compareDue:
		if !d.over {
			d.comparer.compare(ctx, d.core.View())
		}
	case heartbeatStopped:
		d.c.silent.Open()
	case leaseRefused:
		d.downer.answered(ctx, errTooLate)
	case quarantineDue:
		d.c.remote.Quarantine(m.node.Addr, m.node.UID)
	case giveUp:
		if !d.over {
			d.finish(ctx, membership.Left, m.detail)
		}
	case subscribe:
		d.subscribe(ctx, m)
	case unsubscribe:
		d.subscribers = slices.DeleteFunc(d.subscribers, func(p actor.PID) bool { return p == m.who })
	default:
		if !d.admitter.receive(ctx, m) {
			ctx.Unhandled()
		}
	}
}

// tick does whatever is due.
func (d *daemon) tick(ctx *actor.Context) {
	d.tickAt = time.Time{}
	d.stepZones(ctx, d.zones.Tick(ctx.Now()))
	if !d.over {
		d.prover.apply(ctx, proof.Tick{})
		d.remover.apply(ctx, removal.Tick{})
	}
	d.step(ctx, membership.Tick{})
}

// received passes a message of another node to the core. A plain request to join has to pass the admission first.
func (d *daemon) received(ctx *actor.Context, m membership.Message) {
	d.noteReceived(ctx, m)
	if join, ok := m.(membership.Join); ok {
		d.admitter.stepSponsor(ctx, admission.PlainJoin{Join: join})
		return
	}
	d.step(ctx, membership.Received{Message: m})
}

// decided passes a request to join to the core, with the outcome of the admission.
func (d *daemon) decided(ctx *actor.Context, e admission.Decision) {
	switch {
	case !d.mayReplace(ctx, e.Join):
	case e.Passed:
		d.step(ctx, membership.Received{Message: e.Join})
	default:
		d.step(ctx, membership.Deferred{Join: e.Join})
	}
}

// receiveEvidence handles a message about whether a member is still running.
func (d *daemon) receiveEvidence(ctx *actor.Context) {
	if d.over {
		return
	}
	switch m := ctx.Message().(type) {
	case removal.Input:
		d.remover.apply(ctx, m)
	case ended.Departure:
		d.remover.apply(ctx, removal.Stopped{Node: m.Node})
	case proof.Notice:
		d.prover.apply(ctx, m)
	case lifeline.Ended:
		d.prover.apply(ctx, proof.LifelineEnded{Node: membership.Node{Addr: m.Addr, UID: m.UID}})
	}
	d.resolve(ctx)
}

// proven handles the proof that the process of a node has ended. Subscribers that have seen the removal already
// learn from another change that the removal margin is over.
func (d *daemon) proven(ctx *actor.Context, n membership.Node) {
	if _, member := d.c.State().Member(n); !member {
		d.tell(Change{View: d.c.State()})
	}
	d.remover.apply(ctx, removal.Stopped{Node: n})
}

// notConnected passes a failed connection to the core, the admission, and the check of the links to other zones.
func (d *daemon) notConnected(ctx *actor.Context, m remote.NotConnected) {
	if !d.over && slices.ContainsFunc(d.others, func(z membership.Zone) bool { _, ok := z.State.At(m.Addr); return ok }) {
		d.heartbeats.Tell(zoneUnconnected{m.Addr})
	}
	d.admitter.apply(ctx, admission.NotConnected{Addr: m.Addr, Why: m.Text})
	d.step(ctx, membership.NoAnswer{
		Addr: m.Addr, UID: m.UID, Why: m.Text, Refused: m.Cause == remote.CauseRefused, Self: m.Cause == remote.CauseSelf, Gone: m.Cause == remote.CauseGone,
		OtherProtocol: m.Cause == remote.CauseVersion,
	})
}

// linksBroken tells the subscribers which members of other zones messages should avoid.
func (d *daemon) linksBroken(ctx *actor.Context, nodes []membership.Node) {
	if d.over {
		return
	}
	for _, n := range nodes {
		if !slices.Contains(d.cutOff, n) {
			ctx.Log().Warn().Stringer("node", n).Msg("a node of another zone doesn't answer, although its zone does; messages avoid the node")
		}
	}
	d.cutOff, d.others = nodes, withCutOff(d.others, nodes)
	d.tell(Change{View: d.withZones(d.c.State())})
}

// mayReplace reports whether a node that wants to join may take the place of the member that had
// its address. If this node hasn't heard from that member for long, downing decides first which of
// the two belongs to the cluster: perhaps it is the other one, see [contacts].
func (d *daemon) mayReplace(ctx *actor.Context, m membership.Join) bool {
	old, ok := d.core.View().At(m.From.Addr)
	if !ok || old.Node == m.From || old.Status == membership.Exiting || old.Status == membership.Down || !d.c.contacts.lost(old.Node, 0) {
		return true
	}
	if ctx.Now().Sub(d.joinDeferLoggedAt) < joinDeferLogEvery {
		return false
	}
	d.joinDeferLoggedAt = ctx.Now()
	ctx.Log().Info().Stringer("node", m.From).Stringer("before", old.Node).
		Msg("join deferred: the joining node would replace a member that has long been unreachable, and this node may have been downed meanwhile")
	return false
}

// step passes one input to the core, and the resulting view to the downing resolver.
func (d *daemon) step(ctx *actor.Context, in membership.Input) {
	effects := d.core.Step(ctx.Now(), in)
	if pending := d.core.JoinPending(); pending != d.pending {
		d.pending = pending
		opaque.Store(&d.c.pending, &pending)
	}
	d.admitter.publish(ctx.Now())
	for _, e := range effects {
		d.carryOut(ctx, e)
	}
	d.converged(ctx.Now())
	if !d.core.Ended() && slices.ContainsFunc(effects, isChange) {
		d.prover.setView(ctx, d.core.View())
		d.remover.apply(ctx, removal.ViewChanged{View: d.core.View()})
	}
	d.resolve(ctx)
}

func isChange(e membership.Effect) bool {
	_, changed := e.(membership.Changed)
	return changed
}

// resolve makes the downing decision that is due, and sets the timer.
func (d *daemon) resolve(ctx *actor.Context) {
	if !d.core.Ended() && d.downer.update(ctx) {
		return
	}
	d.arm(ctx)
}

// arm sets the timer for whatever is due next.
func (d *daemon) arm(ctx *actor.Context) {
	next := d.core.Next()
	for _, at := range []time.Time{d.downer.resolver.Next(), d.zones.Next(), d.remover.next(), d.prover.next()} {
		if !at.IsZero() && (next.IsZero() || at.Before(next)) && !d.core.Ended() {
			next = at
		}
	}
	if next.Equal(d.tickAt) {
		return
	}
	d.tickAt = next
	if next.IsZero() {
		ctx.CancelKey(timerTick)
		return
	}
	ctx.AfterKey(timerTick, max(next.Sub(ctx.Now()), 0), tick{})
}

func (d *daemon) carryOut(ctx *actor.Context, e membership.Effect) {
	switch e := e.(type) {
	case membership.Send:
		d.c.counters.sent.Add(1)
		if d.cfg.LogGossip {
			ctx.Log().Info().Type("type", e.Message).Str("to", e.To.Addr).Msg("membership message sent")
		}
		if join, ok := e.Message.(membership.Join); ok {
			d.admitter.apply(ctx, admission.Request{To: e.To, Join: join})
			return
		}
		d.c.refTo(e.To, daemonPath).Tell(e.Message)
	case membership.Changed:
		d.changed(ctx, e)
	case membership.Joined:
		d.admitter.endApplication()
		ctx.Log().Debug().Msg("joined") // the event of this member follows
	case membership.ExitStarted:
		d.c.exiting.Open()
	case membership.Shutdown:
		d.finish(ctx, e.Reason, e.Detail)
	case membership.Look:
		d.c.remote.Probe(e.Addr)
	case membership.Warning:
		ctx.Log().Warn().Msg(e.Text)
	case membership.Note:
		ctx.Log().Info().Msg(e.Text)
	}
}

// changed tells all subscribers and the heartbeat actor about a new view.
func (d *daemon) changed(ctx *actor.Context, e membership.Changed) {
	if d.changedAt.IsZero() {
		d.changedAt = ctx.Now()
	}
	crashloop.Of(d.c.sys).MembersChanged(e.View, e.Events)
	d.zones.SetView(ctx.Now(), e.View)
	d.stepZones(ctx, d.zones.Tick(ctx.Now())) // the node may end before its timer
	e.View = d.withZones(e.View)
	if !d.over && !d.core.Ended() { // else the heartbeat actor may have stopped before the message arrives
		d.heartbeats.Tell(viewChanged{e.View})
	}
	for _, ev := range e.Events {
		logEvent(ctx, ev)
	}
	d.comparer.comparison.setView(e.View)
	d.tell(Change{View: e.View, Events: e.Events})
	for _, ev := range e.Events {
		if removed, ok := ev.(membership.MemberRemoved); ok && removed.Member.Node != d.c.self {
			d.removed(ctx, removed)
		}
		if joined, ok := ev.(membership.MemberJoined); ok {
			d.replaced(joined.Member.Node)
		}
	}
	switch self := e.View.SelfMember(); {
	case self.Status.IsUp():
		d.c.up.Open()
		d.c.settled.Open()
	case self.Status == membership.Leaving || self.Status == membership.Exiting:
		if !d.asked {
			d.asked = true
			d.c.sys.BeginStop("this node leaves the cluster")
		}
	}
}

// removed ends the association with a removed member: its watchers get Terminated, and if
// the process is still alive, it learns of its removal when it next connects. A member
// that left in order gets a grace period for its last messages.
func (d *daemon) removed(ctx *actor.Context, e membership.MemberRemoved) {
	if e.Before == membership.Exiting || e.Before == membership.Leaving { // this node may have missed the statuses in between
		ctx.After(quarantineDelay, quarantineDue{e.Member.Node})
		return
	}
	d.c.remote.Quarantine(e.Member.Addr, e.Member.UID)
}

// replaced ends the grace period of older incarnations at n's address.
func (d *daemon) replaced(n membership.Node) {
	for _, t := range d.core.View().Tombstones() {
		if t.Node.Addr == n.Addr {
			d.c.remote.Quarantine(t.Node.Addr, t.Node.UID)
		}
	}
}

// finish ends this node's membership. Subscribers hear of it first, so they can stop
// whatever must run only once in the cluster before anything else happens.
func (d *daemon) finish(ctx *actor.Context, reason membership.Reason, detail string) {
	d.over = true
	if reason == membership.NotJoined {
		detail = cmp.Or(*opaque.Load(&d.c.obstacle), detail)
	}
	d.admitter.endApplication()
	event := membership.Ended{Reason: reason, Detail: detail}
	opaque.Store(&d.c.last, &event) // from here on, the heartbeat actor neither sends nor answers
	d.heartbeats.Tell(actor.PoisonPill{})
	// Keep the lease: nodes that this one has declared dead may not have decided yet, and
	// must not find it free.
	logEvent(ctx, event)
	d.tell(Change{View: d.c.emptyView(), Events: []membership.Event{event}})
	if reason == membership.Downed {
		d.c.lastReceipt = d.remover.announceStop(d.core.View())
	}
	d.c.ended.Open()
	d.c.settled.Open()
	d.c.exiting.Open()
	d.c.sys.BeginStop(event.String())
}

// execute carries out a command and answers its sender.
func (d *daemon) execute(ctx *actor.Context, o Command) {
	var answer any = Accepted{}
	if err := o.check(d.withZones(d.core.View())); err != nil {
		answer = actor.Failure{Err: err}
		if ctx.Sender().IsZero() {
			ctx.Log().Warn().Err(err).Msg("a command can't be carried out")
		}
	} else {
		switch o := byValue(o).(type) {
		case DownMember:
			d.step(ctx, membership.DownAt{Addr: o.Addr})
		case LeaveMember:
			d.step(ctx, membership.Leave{Addr: o.Addr})
		case PrepareShutdown:
			d.step(ctx, membership.PrepareShutdown{})
		case ForgetZone:
			d.stepZones(ctx, d.zones.Forget(ctx.Now(), o.Zone))
		}
	}
	if !ctx.Sender().IsZero() {
		ctx.Reply(answer)
	}
}

// withZones adds to a view what this node knows of the other zones.
func (d *daemon) withZones(v membership.View) membership.View {
	return v.WithZones(d.cfg.Zone, d.others)
}

// stepZones carries out what the table of the other zones asks for.
func (d *daemon) stepZones(ctx *actor.Context, effects []membership.Effect) {
	if d.over {
		return
	}
	for _, e := range effects {
		changed, ok := e.(membership.ZonesChanged)
		if !ok {
			d.carryOut(ctx, e)
			continue
		}
		d.others = withCutOff(changed.Zones, d.cutOff)
		for _, ev := range changed.Events {
			logEvent(ctx, ev)
		}
		// The core may be ahead of what the subscribers know, and tells them next.
		d.tell(Change{View: d.withZones(d.c.State()), Events: changed.Events})
		for _, n := range changed.Gone {
			// Its last messages may still be on their way, and its watchers wait no longer than
			// they do for a member of this zone that has left.
			ctx.After(quarantineDelay, quarantineDue{n})
		}
	}
}

// converged measures how long the members take to see a change. Only the leader learns that
// all of them have.
func (d *daemon) converged(now time.Time) {
	if d.changedAt.IsZero() {
		return
	}
	v := d.core.View()
	leader, ok := v.Leader()
	switch {
	case !ok || leader.Node != v.Self:
	case !v.Converged():
		return
	default:
		d.c.counters.convergences.Add(1)
		d.c.counters.converging.Add(int64(now.Sub(d.changedAt)))
	}
	d.changedAt = time.Time{}
}

// subscribe sends the current state, and all changes from then on.
func (d *daemon) subscribe(ctx *actor.Context, s subscribe) {
	if !slices.Contains(d.subscribers, s.who) {
		d.subscribers = append(d.subscribers, s.who)
		if s.who.IsWatchable() || s.who.IsZero() { // a watch on an entity's ref would end at once
			ctx.WatchWith(s.who, unsubscribe{s.who})
		}
	}
	notify(s.who, d.initialChange(s.from))
}

func (d *daemon) initialChange(from subscribeOptions) Change {
	if d.over {
		return d.c.lastChange(from)
	}
	v := d.withZones(d.core.View())
	return Change{View: v, Events: from.of(v)}
}

func (d *daemon) tell(c Change) {
	d.c.publish(c.View, c.Events)
	for _, who := range d.subscribers {
		notify(who, c)
	}
}

// noteReceived counts a message of another node, and logs it if Config.LogGossip is set.
func (d *daemon) noteReceived(ctx *actor.Context, m membership.Message) {
	d.c.counters.received.Add(1)
	if !d.cfg.LogGossip {
		return
	}
	line := ctx.Log().Info().Type("type", m)
	if v := reflect.Indirect(reflect.ValueOf(m)); v.Kind() == reflect.Struct && v.FieldByName("From").IsValid() {
		line = line.Str("from", fmt.Sprint(v.FieldByName("From")))
	}
	line.Msg("membership message received")
}
