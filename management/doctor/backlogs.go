package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// minBacklog is the number of waiting messages from which on an actor is tracked, and maxBacklogs
	// the number of tracked actors.
	minBacklog, maxBacklogs = 10, 100
	// An actor is overloaded if it has had a backlog for overloadedAfter, and needs at least
	// overloadDelay for the messages that wait now.
	overloadedAfter, overloadDelay = 4 * time.Second, 2 * time.Second
	// The rate of an actor is measured over one to two times rateWindow.
	rateWindow = 15 * time.Second
)

// backlogs tells overloaded actors from blocked ones, by the messages that they handle.
type backlogs map[actor.PID]*backlog

type backlog struct {
	older, newer progress // the rate is measured from older on
	last         progress // when the count last changed
}

// progress is the number of messages that an actor had handled at some time.
type progress struct {
	at        time.Time
	processed uint64
}

func fullestMailboxes(sys *actor.System) []actor.ActorInfo {
	var all []actor.ActorInfo
	keepFullest := func() {
		slices.SortStableFunc(all, byWaiting)
		all = all[:min(len(all), maxBacklogs)]
	}
	for a := range sys.Backlogs(minBacklog) {
		all = append(all, a)
		if len(all) == 2*maxBacklogs {
			keepFullest()
		}
	}
	keepFullest()
	return all
}

func byWaiting(a, b actor.ActorInfo) int {
	return cmp.Or(cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.Path, b.Path))
}

// track replaces the tracked actors, and keeps the history of those that stay.
func (b *backlogs) track(fullest []actor.ActorInfo, now time.Time) {
	next := backlogs{}
	for _, a := range fullest {
		at := progress{now, a.Processed}
		h := cmp.Or((*b)[a.Ref], &backlog{at, at, at})
		if now.Sub(h.newer.at) >= rateWindow {
			h.older, h.newer = h.newer, at
		}
		next[a.Ref] = h
	}
	*b = next
}

// classify looks at the tracked actors. It adds those that don't return from a message to blocked,
// and describes those that are overloaded.
func (b backlogs) classify(sys *actor.System, now time.Time, blocked []string) (_, overloaded []string) {
	var all []actor.ActorInfo
	for pid := range b {
		if a, _ := sys.Info(pid); a.Waiting >= minBacklog {
			all = append(all, a)
		} else {
			delete(b, pid)
		}
	}
	slices.SortFunc(all, byWaiting)
	for _, a := range all {
		h := b[a.Ref]
		if a.Processed != h.last.processed {
			h.last = progress{now, a.Processed}
		}
		tracked, stalled := now.Sub(h.older.at), now.Sub(h.last.at) >= blockedAfter
		rate := float64(a.Processed-h.older.processed) / tracked.Seconds()
		switch {
		case slices.Contains(blocked, a.Path) || tracked < overloadedAfter:
		case stalled && a.Busy:
			blocked = append(blocked, a.Path)
		case stalled:
			overloaded = append(overloaded, fmt.Sprintf("%s (%d wait while the actor awaits a result or its restart)", a.Path, a.Waiting))
		case rate > 0 && float64(a.Waiting)/rate >= overloadDelay.Seconds():
			overloaded = append(overloaded, fmt.Sprintf("%s (%d wait, %.1f are handled a second)", a.Path, a.Waiting, rate))
		}
	}
	return blocked, overloaded
}
