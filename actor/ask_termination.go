package actor

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/ending"
)

// GracefulStop sends a [PoisonPill] to who, so that the actor stops after the messages that are
// already in its mailbox, and waits for it to stop. It waits until ctx is done, or for the system's
// ask timeout if ctx has no deadline.
//
// It returns nil if the actor has stopped, even if that was before the call. If it returns
// [ErrTimeout] or the cause of ctx, the actor may still stop later. If the message is refused or
// can't be sent, the error is a [*DeadLetterError] with the reason; for instance, this node may not
// be allowed to stop actors on the other node. For a virtual ref with no actor to watch,
// GracefulStop returns at once.
//
// Inside Receive, GracefulStop blocks the calling actor. It returns [ErrCallCycle] if who is the
// calling actor or one of its ancestors.
func GracefulStop(ctx context.Context, who Addressable) error {
	return awaitEnd(ctx, who, func(p, from *process) { _, _ = pass(p.t, refEnvelope{Msg: PoisonPill{}, From: PID{p: from}}) })
}

// AwaitTermination waits until the actor who has stopped, without asking it to stop. Use it after
// sending a stop message of your own. Timeouts and errors are as for [GracefulStop].
func AwaitTermination(ctx context.Context, who Addressable) error {
	return awaitEnd(ctx, who, func(_, _ *process) {})
}

func awaitEnd(ctx context.Context, who Addressable, request func(who, from *process)) error {
	p := who.PID().p
	if p == nil {
		return fmt.Errorf("await end: %w", ErrNoRecipient)
	}
	s := p.sys
	if own, inTurn := turnOf(ctx); inTurn && own.cell.isOrIsBelow(p) {
		return fmt.Errorf("await end of %v: %w: the caller %s is that actor or one of its descendants", PID{p: p}, ErrCallCycle, own.cell.path())
	}
	wait, err := s.askWait(ctx, s.clock.Now())
	if err != nil {
		return fmt.Errorf("await end of %v: %w", PID{p: p}, err)
	}
	w := &endWatch{}
	w.process = process{sys: s, t: w}
	defer s.temps.release(&w.temp)
	p.t.signal(signal{kind: signalWatch, from: &w.process, as: p})
	request(p, &w.process)
	timer := s.clock.AfterFunc(wait, func() { w.over.Open() })
	defer timer.Stop()
	defer ending.AfterFunc(s.life, func() { w.over.Open() })()
	s.waitIn(ctx, &w.over, func() { w.over.Open() })
	if w.ended.Load() {
		return nil
	}
	p.t.signal(signal{kind: signalUnwatch, from: &w.process, as: p})
	if refused := w.refused.Load(); refused != nil {
		return fmt.Errorf("await end of %v: %w", PID{p: p}, *refused)
	}
	switch {
	case s.life.Err() != nil:
		err = errSystemEnded
	case ctx.Err() != nil:
		err = contextError(ctx, wait)
	default:
		err = timedOut(wait)
	}
	return fmt.Errorf("await end of %v: %w", PID{p: p}, explained(p, nil, err))
}

// isOrIsBelow reports whether the cell is p or a descendant of p.
func (c *cell) isOrIsBelow(p *process) bool {
	for a := c; a != nil; a = a.parent {
		if &a.process == p {
			return true
		}
	}
	return false
}

// endWatch watches an actor for a caller that isn't an actor.
type endWatch struct {
	process
	over    Latch
	ended   atomic.Bool
	refused atomic.Pointer[error] // why the actor can't be stopped or watched
	// temp is the number of the temporary address at which other nodes can reach this watcher. It
	// is assigned only if the watched actor is on another node.
	temp atomic.Uint64
}

// fail aborts the wait if err shows that the stop request can never succeed. It ignores other dead
// letters, such as the one for an actor that has already stopped.
func (w *endWatch) fail(err error) {
	if why, ok := errors.AsType[*DeadLetterError](err); ok && why.Reason.isFinal() {
		w.refused.CompareAndSwap(nil, &err)
		w.over.Open()
	}
}

func (w *endWatch) deliver(env envelope) error {
	if f, ok := untraced(env.msg).(Failure); ok {
		w.fail(f.cause())
		return nil
	}
	w.sys.drop(PID{p: &w.process}, env.msg, PID{p: env.from}, DropLateReply)
	return ErrStopped
}

func (w *endWatch) signal(s signal) {
	if s.kind != signalTerminated {
		answerDead(s)
		return
	}
	w.ended.Store(true)
	w.over.Open()
}

func (w *endWatch) location() Location { return w.sys.tempLocation(&w.process, &w.temp, lastingMark) }

// tempLocation returns a location at which other nodes can reach p, a ref that isn't an actor. The
// first call registers p in s.temps and stores its number in id. mark is empty for an ask, and
// lastingMark for other refs.
func (s *System) tempLocation(p *process, id *atomic.Uint64, mark string) Location {
	n := s.temps.name(p, id)
	var path [len(tempPrefix) + len(lastingMark) + 13]byte // a uint64 has at most 13 digits in base 36
	b := strconv.AppendUint(append(append(path[:0], tempPrefix...), mark...), n, 36)
	return Location{System: s.name, Addr: s.Addr(), UID: s.uid, Path: string(b), ID: n}
}
