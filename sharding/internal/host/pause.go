package host

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// An entity whose messages begin new work before the earlier work has ended would linger until its time is up, and
// its load would stay on the former host. So a remnant pauses the messages of such an entity, at growing intervals and only for as
// long as the messages can wait. A hurried remnant pauses all tells until an ask follows: the next host has time for their work.
//
// Once the time is up, an entity only finishes work that it has begun late, and all messages wait for the next host. The exception is
// an ask that would expire meanwhile: the entity gets that ask, but no further time.
//
// The callers of these methods hold the route's lock.

// askShare is the inverse of the share of its remaining time that an ask spends in a pause.
const askShare = 3

// pauseIfDue begins a pause for a served entity that has lately begun work.
func (m *remnant) pauseIfDue(r *record, workBegan, now time.Time) {
	l, age := r.lingerer(), now.Sub(m.began)
	if age < m.workTime || now.Before(l.pauseAt) || now.Sub(workBegan) >= m.workTime || len(r.buffered) > 0 {
		return
	}
	l.pausedUntil = now.Add(m.workTime)
	l.pauseAt = l.pausedUntil.Add(age)
}

// pauses reports whether the next messages of a served entity have to wait.
func (m *remnant) pauses(l *lingerer, now time.Time, next ...Message) bool {
	if m.expired {
		return l.releaseAt.IsZero() || now.Before(l.releaseAt)
	}
	if m.hurried {
		return !slices.ContainsFunc(next, Message.isAsk)
	}
	return now.Before(l.pausedUntil)
}

// limitPause makes a pause end in time for a message that begins to wait.
func (m *remnant) limitPause(l *lingerer, waiting Message, now time.Time) {
	wait := m.tellsWait
	if deadline, known := actor.AskDeadline(waiting.From); known {
		wait = deadline.Sub(now) / askShare
		expiresHere := deadline.Add(-wait).Before(l.due)
		if m.expired && expiresHere && (l.releaseAt.IsZero() || now.Add(wait).Before(l.releaseAt)) {
			l.releaseAt = now.Add(wait)
		}
	}
	if end := now.Add(wait); end.Before(l.pausedUntil) {
		l.pausedUntil = end
	}
}
