package replicated

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/replicas"
)

// A replica without events of its own is either new or has lost its journal, and only the other
// replicas know which. So it asks them before it numbers its first event.

// catchUpTimeout limits how long that first event waits. It leaves most of an ask's default timeout
// for the write itself.
const catchUpTimeout = 2 * time.Second

// catchUpPhase is the progress of the catch-up that precedes a replica's first event.
type catchUpPhase uint8

const (
	catchUpPending catchUpPhase = iota // no command has waited so far
	catchUpRunning                     // commands are stashed, and the timer runs
	catchUpOver                        // the replica has events of its own, or no longer waits for answers
)

type catchUpTimer struct{}

// endsCatchUp reports whether m is the message of the catch-up timer, which stands in for the
// missing answers.
func (m Message) endsCatchUp() bool { return m.From == "" && m.Answer }

// behind reports whether the replica must catch up before it stores new events, because they could
// reuse the numbers of events that its journal has lost.
func (r *replica[S, C, E]) behind(l Log) bool {
	return r.mustWait(l) || r.catchUp != catchUpOver && slices.ContainsFunc(r.cfg.Others, r.mayAnswer)
}

// mustWait reports whether the replica has to catch up however long that takes: it knows that it has
// lost events, or CatchUpFirst is set.
func (r *replica[S, C, E]) mustWait(l Log) bool {
	return l.Seen[r.cfg.Replica] < r.made ||
		r.cfg.CatchUpFirst && slices.ContainsFunc(r.cfg.Others, func(other string) bool { return !r.peer(other).caughtUp })
}

// mayAnswer reports whether this replica hasn't caught up with the other one yet, and can expect to
// reach it.
func (r *replica[S, C, E]) mayAnswer(other string) bool {
	p := r.peer(other)
	if p.caughtUp {
		return false
	}
	ref := r.cfg.Ref(other)
	if ref.IsZero() {
		return false
	}
	if zone := replicas.ZoneOf(ref.PID()); zone != nil {
		return zone.ZoneReachable()
	}
	ignoredFirstPull := r.catchUp == catchUpPending && r.ctx.Now().Sub(r.started) >= catchUpTimeout
	return !p.refused && !ignoredFirstPull && !r.node.isSilent(other)
}

// stash notes that the current command waits until the replica has caught up, and limits that wait
// unless the replica must wait. Decide calls it, because an effect that stashes has no side effects.
func (r *replica[S, C, E]) stash(l Log) {
	ctx := r.ctx
	r.stashed = true
	if r.catchUp == catchUpPending {
		r.catchUp = catchUpRunning
		ctx.AfterKey(catchUpTimer{}, catchUpTimeout, r.cfg.command(Message{Answer: true}))
		access.Turn(ctx).SetStashIsBrief(true)
		// The pulls of the start may have been lost, or not sent because a zone was unreachable then.
		if ctx.Now().Sub(r.started) >= catchUpTimeout || slices.ContainsFunc(r.cfg.Others, func(other string) bool { return r.peer(other).refused }) {
			r.pullAll(ctx, l)
		}
	}
	// A durable message is redelivered instead of being stashed.
	if step := relay.OwnStep(ctx); r.mustWait(l) || step != nil && step.Durable() != nil {
		return
	}
	// The next command would become a dead letter if this one fills the stash. So stash it ahead of
	// the effect, and end the wait in that case.
	if ctx.Stash() != nil || ctx.StashFull() {
		r.catchUp = catchUpOver
		r.unstashIfCaughtUp(ctx, l)
	}
}

// giveUpCatchingUp ends the wait for the replicas that haven't answered within catchUpTimeout.
func (r *replica[S, C, E]) giveUpCatchingUp(ctx *actor.Context, l Log) {
	for _, other := range r.cfg.Others {
		if r.peer(other).seen == nil && !r.peer(other).caughtUp {
			r.node.noteSilent(other)
		}
	}
	r.catchUp = catchUpOver
	access.Turn(ctx).SetStashIsBrief(false) // a replica that must wait longer doesn't delay a stop
	r.unstashIfCaughtUp(ctx, l)
}

// unstashIfCaughtUp returns the waiting commands to the mailbox, unless the replica is still behind.
func (r *replica[S, C, E]) unstashIfCaughtUp(ctx *actor.Context, l Log) {
	if !r.stashed || r.behind(l) {
		return
	}
	r.stashed, r.catchUp = false, catchUpOver
	ctx.CancelKey(catchUpTimer{})
	ctx.UnstashAll()
}
