package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// minBacklog is the mailbox length at which the doctor starts to track an actor. maxBacklogs is
	// the maximum number of tracked actors.
	minBacklog, maxBacklogs = 10, 100
	// An actor counts as overloaded if it has had a backlog for overloadedAfter, and would need at
	// least overloadDelay to process its queued messages at its current rate.
	overloadedAfter, overloadDelay = 4 * time.Second, 2 * time.Second
	// rateWindow is the interval between checkpoints of an actor's message count. The processing
	// rate is measured from the older of two checkpoints, so it covers one to two windows.
	rateWindow = 15 * time.Second
)

// backlogs tracks the progress of the actors with the longest mailboxes, in order to distinguish
// overloaded actors, which still process messages, from blocked ones.
type backlogs map[actor.PID]*backlog

type backlog struct {
	// older and newer are the last two checkpoints of the actor's message count. The processing
	// rate is measured since older.
	older, newer progress
	last         progress // latest observed change of the actor's message count
}

// progress is a timestamped reading of the number of messages that an actor has processed.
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

// track replaces the set of tracked actors with fullest, the actors that currently have the longest
// mailboxes. Actors that were already tracked keep their earlier message counts, from which their
// processing rate is computed.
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

// classify finds the tracked actors that are stuck in one message or overloaded. The first result
// is the argument blocked, with the paths of the stuck actors appended. The second describes the
// overloaded actors. Actors whose backlog has cleared are removed from b.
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
