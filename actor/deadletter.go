package actor

import (
	"reflect"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/ops/logging"
	"github.com/troupe-go/troupe/internal/wire"
)

func reasonOf(err error) DropReason {
	switch err {
	case ErrMailboxFull:
		return DropMailboxFull
	case errOverBudget:
		return DropOverBudget
	}
	return DropStopped
}

// DeadLetter is the event for a message that could not be delivered.
type DeadLetter struct {
	Message any
	// From is the sender. It is zero if there is none, and for answers from other nodes,
	// which don't name it.
	From   PID
	To     PID
	Reason DropReason
}

// Unhandled is the event for a message that its receiver didn't handle.
type Unhandled struct {
	Message any
	From    PID
	To      PID
}

// deadLetterLog counts and logs the dropped messages of a system. All of them pass
// through it.
type deadLetterLog struct {
	counts [dropReasons]atomic.Uint64

	mu           sync.Mutex
	total        uint64 // dead letters so far, excluding Troupe's protocol messages
	logged       int
	suppressedAt time.Time // when the rate limit began to suppress log lines
	silent       int       // dead letters not logged since suppressedAt
	closed       bool
}

// After deadLettersLogged lines, dead letters are not logged until deadLettersSuppressed has
// passed.
const (
	deadLettersLogged     = 10
	deadLettersSuppressed = 5 * time.Minute
)

func (d *deadLetterLog) close() {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
}

// Drop records that a message will not be delivered. The message is counted, logged at a
// limited rate and published as a [DeadLetter]. If it belongs to an ask, the ask fails
// with [ErrDeadLetter].
func (s *System) Drop(to PID, msg any, from PID, reason DropReason) { s.drop(to, msg, from, reason) }

func (s *System) drop(to PID, msg any, from PID, reason DropReason) {
	s.dropBecause(to, msg, from, reason, nil)
}

// dropBecause records a dead letter like [System.Drop]. cause, which may be nil, is added to the
// error that the asker receives.
func (s *System) dropBecause(to PID, msg any, from PID, reason DropReason, cause error) {
	to, msg = plain(to, msg)
	if isNotice(msg) {
		return
	}
	if reason == DropStopped && endsActor(msg) { // stopping a stopped actor isn't a lost message
		tellAsker(from, msg, &DeadLetterError{Reason: reason, Cause: cause})
		return
	}
	s.deadLetters.counts[reason].Add(1)
	if reason == DropOverloaded || reason == DropOverBudget {
		_, shed := cause.(shedError)
		s.account.Note(s.clock.Now(), to.Path(), !shed)
	}
	if isMessageEvent(msg) {
		return // an undeliverable event about a message must not lead to another such event
	}
	s.logDrop(to, msg, from, reason)
	s.Publish(DeadLetter{Message: msg, From: from, To: to, Reason: reason})
	if f, isFailure := msg.(Failure); isFailure {
		if _, told := f.Err.(*DeadLetterError); told {
			return // msg reports a dead letter itself, and needs no report of its own
		}
	}
	tellAsker(from, msg, &DeadLetterError{Reason: reason, Cause: cause})
	if reason.isFinal() {
		tellAsker(to, msg, &DeadLetterError{Reason: reason, Cause: cause, Answer: true})
	}
}

// tellAsker fails the ask asker with err, because msg has become a dead letter. It does nothing if
// asker isn't waiting for an answer. A remote asker isn't notified if msg is itself a [Failure], so
// that an undeliverable notification can't cause another one.
func tellAsker(asker PID, msg any, err *DeadLetterError) {
	if asker.p == nil {
		return
	}
	switch t := asker.p.t.(type) {
	case *reply:
		t.noteAnswer(t.sys, Failure{})
		t.decide(nil, err)
	case *endWatch:
		t.fail(err)
	case *remoteTarget:
		if f, again := msg.(Failure); again && f.Err != nil {
			return
		}
		if isTemp(t.loc.Path) {
			_ = t.deliver(envelope{msg: Failure{Err: err}})
		}
	}
}

// Dropped returns how many messages have been dropped for the reason.
func (s *System) Dropped(r DropReason) uint64 {
	if r >= dropReasons {
		return 0
	}
	return s.deadLetters.counts[r].Load()
}

// maxBrief is the longest ref in a log line, in bytes.
const maxBrief = 512

// brief shortens and escapes a ref for logs, because another node may have made up its
// path.
func brief(pid PID) string {
	text, more := describeRef(pid), ""
	if len(text) > maxBrief {
		text, more = text[:maxBrief], "…"
	}
	q := strconv.Quote(text)
	return q[1:len(q)-1] + more
}

// describeRef returns the text for pid in a log line, which describes an ask in words.
func describeRef(pid PID) string {
	at := pid.Location()
	if words := wire.DescribeTemp(at.Addr, at.Path, at.ID); words != "" {
		return words
	}
	return pid.String()
}

func (s *System) logDrop(to PID, msg any, from PID, reason DropReason) {
	if t, err := s.registry.Of(msg); err == nil && t.Control() {
		// Protocols expect losses and log the ones that matter.
		s.Log().Debug().Str("to", brief(to)).Str("type", typeName(msg)).Stringer("reason", reason).Msg("dead letter of a protocol")
		return
	}
	d := &s.deadLetters
	now := s.clock.Now()
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return
	}
	silent := 0
	if d.logged >= deadLettersLogged && now.Sub(d.suppressedAt) >= deadLettersSuppressed {
		silent, d.silent, d.logged = d.silent, 0, 0
	}
	d.logged++
	d.total++
	total := d.total
	last := d.logged == deadLettersLogged
	quiet := d.logged > deadLettersLogged
	if last {
		d.suppressedAt = now
	}
	if quiet {
		d.silent++
	}
	d.mu.Unlock()
	if quiet {
		return
	}
	ev := s.Log().Info().Str("to", brief(to)).Str("from", brief(from)).Str("type", typeName(msg)).
		Str("reason", loggedReason(now, from, reason)).Uint64("total", total)
	if silent > 0 {
		ev = ev.Int("unlogged", silent)
	}
	if last {
		ev = ev.Stringer("quiet", deadLettersSuppressed)
	}
	ev.Msg("dead letter")
}

// loggedReason returns the reason to log for a dead letter. An ask that was shed after its deadline
// is logged as "expired" rather than "overloaded", because a mere pause can also make asks expire.
func loggedReason(now time.Time, from PID, reason DropReason) string {
	if deadline, isAsk := AskDeadline(from); isAsk && reason == DropOverloaded && !now.Before(deadline) {
		return "expired"
	}
	return reason.String()
}

func typeName(msg any) string {
	msg = untraced(msg)
	if msg == nil {
		return "nil"
	}
	return reflect.TypeOf(msg).String()
}

// isMessageEvent reports whether msg is an event about another message. If such an event is
// dropped, that is counted but not published, and an unhandled one isn't published
// either. Otherwise subscribers could keep each other busy forever.
func isMessageEvent(msg any) bool {
	switch msg.(type) {
	case DeadLetter, Unhandled:
		return true
	}
	return false
}

func (s *System) unhandled(c *Context) {
	s.counters.unhandled.Add(1)
	s.act(activity{Kind: handle.ActivityUnhandled, Actor: c.Self(), Other: c.peekSender(), Message: c.cell.msg})
	if ok, unlogged := s.logLimiter.Take(c.cell.logSource(logging.Unhandled), s.clock.Now()); ok {
		s.Log().Debug().Str("actor", c.cell.path()).Str("type", typeName(c.cell.msg)).Func(unlogged).Msg("unhandled message")
	}
	if !isMessageEvent(c.cell.msg) {
		s.Publish(Unhandled{Message: c.cell.msg, From: c.peekSender(), To: c.Self()})
	}
	if _, asks := AskDeadline(c.peekSender()); asks && lifecycle.IsInsistent(c.cell.msg) {
		c.Reply(Failure{Err: lifecycle.ErrUnhandled})
	}
}
