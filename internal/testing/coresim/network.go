package coresim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Send simulates sending a message over a lossy network, and calls deliver each time that the
// message arrives. The message may be lost, duplicated, reordered or very late. lane names a
// simulated connection: most messages on one lane arrive in order, after a delay of at most
// latency.
func (l *Loop) Send(lane string, latency time.Duration, deliver func()) {
	if l.Random.Float64() < l.Stale {
		l.After(l.late(), deliver)
	}
	// One message in 20 is sent twice.
	for range 1 + l.Random.IntN(20)/19 {
		switch {
		case l.Random.Float64() < l.Loss:
		case l.Random.Float64() < l.Stale/2:
			l.After(l.late(), deliver)
		case l.Random.IntN(10) == 0: // reordered, as when a new connection overtakes the old one
			l.After(l.Jitter(latency*5/2), deliver)
		default:
			l.SendInOrder(lane, latency, deliver)
		}
	}
}

// late returns a random delay for a stale message. The delay is usually a few seconds, but can
// reach 64 s, by which time whatever the message refers to may no longer exist.
func (l *Loop) late() time.Duration { return l.Jitter(time.Second << l.Random.IntN(7)) }

// SendInOrder schedules exactly one call of deliver, after a random delay of up to latency, but not
// before the earlier messages on the same lane (simulated connection).
func (l *Loop) SendInOrder(lane string, latency time.Duration, deliver func()) {
	at := l.Now.Add(l.Jitter(latency))
	if last := l.lanes[lane]; at.Before(last) {
		at = last
	}
	l.lanes[lane] = at
	l.After(at.Sub(l.Now), deliver)
}

// Wire holds the simulated messages that have been sent but not yet delivered.
type Wire[M any] []M

// Take returns a random message from w, which must not be empty. Nine times in ten it removes the
// message; otherwise the message stays in w to simulate a duplicate.
func (w *Wire[M]) Take(random *rand.Rand) M {
	at := random.IntN(len(*w))
	m := (*w)[at]
	if random.IntN(10) > 0 {
		*w = slices.Delete(*w, at, at+1)
	}
	return m
}
