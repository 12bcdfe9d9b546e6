package coresim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Send transmits a message over a lossy network: it may be lost, duplicated, overtaken, or very late.
// Most messages keep their order within a lane, and take up to latency.
func (l *Loop) Send(lane string, latency time.Duration, deliver func()) {
	if l.Random.Float64() < l.Stale {
		l.After(l.late(), deliver)
	}
	for range 1 + l.Random.IntN(20)/19 {
		switch {
		case l.Random.Float64() < l.Loss:
		case l.Random.Float64() < l.Stale/2:
			l.After(l.late(), deliver)
		case l.Random.IntN(10) == 0: // on a new connection, while others are still on the old one
			l.After(l.Jitter(latency*5/2), deliver)
		default:
			l.SendInOrder(lane, latency, deliver)
		}
	}
}

// late returns mostly some seconds, and sometimes so long that the message's subject no longer exists.
func (l *Loop) late() time.Duration { return l.Jitter(time.Second << l.Random.IntN(7)) }

// SendInOrder delivers a message once, after the earlier messages of its lane.
func (l *Loop) SendInOrder(lane string, latency time.Duration, deliver func()) {
	at := l.Now.Add(l.Jitter(latency))
	if last := l.lanes[lane]; at.Before(last) {
		at = last
	}
	l.lanes[lane] = at
	l.After(at.Sub(l.Now), deliver)
}

// Wire has the messages in flight.
type Wire[M any] []M

// Take returns a random message of a wire that isn't empty. One in ten stays, and so arrives again.
func (w *Wire[M]) Take(random *rand.Rand) M {
	at := random.IntN(len(*w))
	m := (*w)[at]
	if random.IntN(10) > 0 {
		*w = slices.Delete(*w, at, at+1)
	}
	return m
}
