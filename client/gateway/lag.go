package gateway

import (
	"reflect"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/contract"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// A client may lag for as long as it holds up nobody else. Once senders have waited for holdUpMax, the gateway has the
// runtime observe one of them, and repeats that at the same interval. If that sender feeds another receiver that has
// nothing to do, messages of that type no longer wait for the client: those that find the mailbox full are dropped.

const (
	// holdUpMax is how long a client may hold up other receivers. A burst to a fast client is over by then.
	holdUpMax = 3 * time.Second
	// shedFor is how long an observation stays valid. It covers the next two observations.
	shedFor = 3 * holdUpMax
	// probeSizeMin is what a message counts at least towards overdraftMax. So at most 16 messages exceed the bound.
	probeSizeMin = overdraftMax / 16
)

// lag is what a front knows about the senders of one type of message. The lock of the front guards it.
type lag struct {
	observeAt time.Time // when the next observation is due
	shedUntil time.Time
}

// lagError is the contract.Lag of a message that has found the mailbox of a tunnel full.
type lagError struct {
	front *front
	e     ref.Envelope
	size  int64
}

var _ contract.Lag[actor.PID] = lagError{}

func (lagError) Error() string { return actor.ErrBackpressure.Error() }

func (lagError) Unwrap() error { return actor.ErrBackpressure }

// Block decides about a message whose sender is about to block.
func (l lagError) Block(observer ref.Observer) bool {
	f, msg := l.front, l.e.Plain()
	sys := f.session.gateway.sys
	now := sys.Clock().Now()

	f.mu.Lock()
	state := f.lagOf(reflect.TypeOf(msg), now)
	sheds, observes := now.Before(state.shedUntil), !now.Before(state.observeAt)
	if observes {
		f.observeLater(state, now)
	}
	// A blocked sender reveals nothing, so one message passes the bound.
	probes := observes && !sheds && f.overdraft < overdraftMax
	if probes {
		f.overdraft += max(l.size, probeSizeMin)
	}
	f.mu.Unlock()

	if observes {
		observer.Observe(f.tunnel, msg, func(other actor.PID) bool { return f.holdsUp(other, state) })
	}
	switch {
	case sheds:
		sys.Drop(f.tunnel, l.e.Msg, l.e.From, actor.DropBackpressure)
	case probes:
		_ = f.admit(l.e) // a drop is counted
	}
	return !sheds && !probes
}

// lagOf returns the state for a type of message. The caller holds the lock.
func (f *front) lagOf(kind reflect.Type, now time.Time) *lag {
	if f.lags == nil {
		f.lags = map[reflect.Type]*lag{}
	}
	if f.lags[kind] == nil {
		f.lags[kind] = &lag{}
		f.observeLater(f.lags[kind], now)
	}
	return f.lags[kind]
}

// observeLater schedules the next observation, and wakes the senders for it. The caller holds the lock.
func (f *front) observeLater(state *lag, now time.Time) {
	state.observeAt = now.Add(holdUpMax)
	f.session.gateway.sys.Clock().AfterFunc(holdUpMax, f.release)
}

// holdsUp records that the client holds up another receiver, and lets the waiting senders go on. It reports false for
// another actor of the same client: a sender that feeds only one client loses nothing.
func (f *front) holdsUp(other actor.PID, state *lag) bool {
	if sibling := ref.Of[*front](other); sibling != nil && sibling.session == f.session {
		return false
	}
	f.mu.Lock()
	state.shedUntil = f.session.gateway.sys.Clock().Now().Add(shedFor)
	f.mu.Unlock()
	f.release()
	return true
}
