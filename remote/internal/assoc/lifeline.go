package assoc

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifeline"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	minLifelineRetry = 100 * time.Millisecond
	maxLifelineRetry = 4 * time.Second
	lifelineStable   = 10 * time.Second // a lifeline that has lasted so long starts the backoff over
	lifelineReview   = time.Minute      // until an indirect or declined lifeline is tried again
)

// Lifeline decides when to dial the lifeline to one incarnation, and whether the lifeline's end proves the end of
// that incarnation's process. It has at most one connection, and must get no input about earlier connections.
type Lifeline struct {
	// Handshake limits the time from the dial until the lifeline is established.
	Handshake time.Duration
	// Chance spreads the retries; nil: they aren't spread.
	Chance *rand.Rand

	phase    lifelinePhase
	state    lifeline.State
	detail   string
	due      time.Time // of the next dial, or the end of the handshake; zero: none
	openedAt time.Time
	failures int
}

type lifelinePhase uint8

const (
	lifelineWaiting lifelinePhase = iota
	lifelineDialing
	lifelineOpen // established, and direct
	lifelineProven
)

// Support is what the association's handshakes have shown about an incarnation.
type Support uint8

// The values of Support.
const (
	SupportUnknown Support = iota // the incarnation isn't the known one at its address
	Supported
	Unsupported // its release has no lifelines
)

// LifelineInput is an input of [Lifeline.Step].
type LifelineInput interface{ lifelineInput() }

type (
	// LifelineCheck says that time has passed, or that the association has met an incarnation.
	LifelineCheck struct{ Support Support }
	// LifelineOpened says that the right incarnation has accepted, and which routes both ends see.
	LifelineOpened struct{ Own, Theirs proto.Route }
	// LifelineDeclined says that the incarnation accepts no lifeline.
	LifelineDeclined struct{}
	// LifelineVoid says that the connection can prove nothing: the peer has sent a notice or
	// bad input, or the credentials have changed.
	LifelineVoid struct{}
	// LifelineClosed says that the connection or the dial has ended. Orderly is set for a bare end of the stream.
	LifelineClosed struct{ Orderly bool }
)

func (LifelineCheck) lifelineInput()    {}
func (LifelineOpened) lifelineInput()   {}
func (LifelineDeclined) lifelineInput() {}
func (LifelineVoid) lifelineInput()     {}
func (LifelineClosed) lifelineInput()   {}

// LifelineEffect is the result of [Lifeline.Step].
type LifelineEffect uint8

// The effects of a step.
const (
	LifelineStay  LifelineEffect = iota // nothing to do
	LifelineDial                        // open a connection
	LifelineDrop                        // close the connection, and forget it
	LifelineProof                       // forget the connection, and report that the process has ended
)

// Step applies an input.
func (l *Lifeline) Step(now time.Time, input LifelineInput) LifelineEffect {
	if check, ok := input.(LifelineCheck); ok {
		return l.check(now, check.Support)
	}
	if l.phase != lifelineDialing && l.phase != lifelineOpen {
		return LifelineStay
	}
	switch in := input.(type) {
	case LifelineOpened:
		if l.phase == lifelineDialing {
			return l.opened(now, in)
		}
	case LifelineDeclined:
		return l.review(now, lifeline.Declined, "")
	case LifelineClosed:
		if in.Orderly && l.phase == lifelineOpen {
			l.phase, l.state = lifelineProven, lifeline.Connecting
			return LifelineProof
		}
	}
	return l.retry(now)
}

// Next returns when a [LifelineCheck] is due; false: only after another input.
func (l *Lifeline) Next() (time.Time, bool) { return l.due, !l.due.IsZero() }

// State returns the state, and for an indirect lifeline the reason. An indirect or declined
// lifeline keeps its state until the peer answers differently.
func (l *Lifeline) State() (state lifeline.State, detail string) { return l.state, l.detail }

func (l *Lifeline) check(now time.Time, support Support) LifelineEffect {
	if l.phase == lifelineOpen || l.phase == lifelineProven || now.Before(l.due) {
		return LifelineStay
	}
	if l.phase == lifelineDialing {
		return l.retry(now)
	}
	l.due = time.Time{}
	switch support {
	case Supported:
		l.phase, l.due = lifelineDialing, now.Add(l.Handshake)
		return LifelineDial
	case Unsupported:
		l.state = lifeline.Declined
	}
	return LifelineStay
}

func (l *Lifeline) opened(now time.Time, in LifelineOpened) LifelineEffect {
	if why := whyIndirect(in.Own, in.Theirs); why != "" {
		return l.review(now, lifeline.Indirect, why)
	}
	l.phase, l.state, l.detail = lifelineOpen, lifeline.Direct, ""
	l.due, l.openedAt = time.Time{}, now
	return LifelineStay
}

// review gives up a connection that can't yield proof, until the network or the settings may have changed.
func (l *Lifeline) review(now time.Time, state lifeline.State, detail string) LifelineEffect {
	l.phase, l.state, l.detail = lifelineWaiting, state, detail
	l.due = now.Add(lifelineReview)
	return LifelineDrop
}

func (l *Lifeline) retry(now time.Time) LifelineEffect {
	if l.phase == lifelineOpen {
		l.state = lifeline.Connecting
		if now.Sub(l.openedAt) >= lifelineStable {
			l.failures = 0
		}
	}
	l.phase = lifelineWaiting
	l.due = now.Add(actor.Backoff{Min: minLifelineRetry, Max: maxLifelineRetry}.Delay(l.failures, l.Chance))
	l.failures++
	return LifelineDrop
}

// whyIndirect returns "" if both ends see the same addresses and ports.
func whyIndirect(own, theirs proto.Route) string {
	switch {
	case own.Dialer == "" || own.Acceptor == "":
		return "the transport of this node doesn't report the addresses of its connections"
	case theirs.Dialer == "" || theirs.Acceptor == "":
		return "the transport of that node doesn't report the addresses of its connections"
	case own != theirs:
		return fmt.Sprintf("this node sees a connection from %s to %s, and that node from %s to %s", own.Dialer, own.Acceptor, theirs.Dialer, theirs.Acceptor)
	}
	return ""
}
