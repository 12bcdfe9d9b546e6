package permit

import (
	"container/list"
	"maps"
	"slices"
	"sort"
	"time"
)

// The functions in this file decide what a limit does next. None of them changes the queue.

const (
	// batchMax limits the new grants of one write, and separately the repeated ones.
	batchMax = 256
	// repeatAfter is how long a saga holds a permit before its grant is repeated.
	repeatAfter = time.Minute
)

// due returns the tickets to which a grant must be sent now: first those that receive a permit, and
// then those that have held one for repeatAfter since their latest grant.
func (q *Queue) due(now time.Time) []Ticket {
	tickets := q.nextInTurn(q.room(now))
	for place, n := q.holders.Front(), 0; place != nil && n < batchMax; place, n = place.Next(), n+1 {
		holder := place.Value.(*entry)
		if now.Sub(holder.since) < repeatAfter {
			break
		}
		tickets = append(tickets, holder.Ticket)
	}
	return tickets
}

// suspendedTypes returns the saga types that have suspended tickets, sorted.
func (q *Queue) suspendedTypes() []string { return slices.Sorted(maps.Keys(q.suspended)) }

// room returns how many permits Rules.Total and Rules.Starts allow now, up to batchMax. It is
// negative if the rules were lowered below the current use.
func (q *Queue) room(now time.Time) int {
	room := batchMax
	if q.rules.Total > 0 {
		room = min(room, q.rules.Total-q.holders.Len())
	}
	if q.rules.Starts > 0 {
		room = min(room, q.rules.Starts-q.unstarted-len(q.recentStarts(now)))
	}
	return room
}

// recentStarts returns the times of the starts in the period that ends now.
func (q *Queue) recentStarts(now time.Time) []time.Time { return within(q.starts, q.rules.Period, now) }

// within returns those of the ascending times that lie in the period that ends now.
func within(times []time.Time, period time.Duration, now time.Time) []time.Time {
	return times[sort.Search(len(times), func(i int) bool { return now.Sub(times[i]) < period }):]
}

// nextInTurn returns the waiting tickets that are served next, at most the given number. It takes
// one from each key in turn, and then goes round again.
func (q *Queue) nextInTurn(most int) (tickets []Ticket) {
	type turn struct {
		next *list.Element // the key's first ticket that hasn't been chosen
		held int
	}
	var turns []turn
	for place := q.turns.Front(); place != nil && len(turns) < most; place = place.Next() {
		k := place.Value.(*key)
		turns = append(turns, turn{k.waiting.Front(), k.held})
	}
	for ; len(turns) > 0 && len(tickets) < most; turns = turns[1:] {
		t := turns[0]
		tickets = append(tickets, t.next.Value.(*entry).Ticket)
		if t.next.Next() != nil && q.hasRoomForKey(t.held+1) {
			turns = append(turns, turn{t.next.Next(), t.held + 1})
		}
	}
	return tickets
}

// nextDue returns when [Queue.due] next has a ticket, unless a message arrives earlier. It returns
// the zero time if only a message can make one due.
func (q *Queue) nextDue(now time.Time) (at time.Time) {
	if q.turns.Len() > 0 && q.room(now) > 0 {
		return now
	}
	if oldest := q.holders.Front(); oldest != nil {
		at = oldest.Value.(*entry).since.Add(repeatAfter)
	}
	if recent := q.recentStarts(now); q.turns.Len() > 0 && len(recent) > 0 {
		if expiry := recent[0].Add(q.rules.Period); at.IsZero() || expiry.Before(at) {
			return expiry
		}
	}
	return at
}
