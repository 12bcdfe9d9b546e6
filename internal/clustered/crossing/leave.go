package crossing

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/transit"
)

// activeFor is how long after its last message an origin is asked whether it knows of a departure.
const activeFor = time.Minute

// NoteContact records that another zone may know the members of this zone.
func (l *Links) NoteContact() { l.contacted.Store(true) }

// isIsolated reports whether this node has had no contact with another zone.
func (l *Links) isIsolated() bool { return !l.contacted.Load() && len(l.State().Zones()) == 0 }

// AwaitNotice gives other zones the time to learn that this node is exiting. It returns earlier if all members confirm
// that they have had no contact with another zone. A zone that makes contact later sees that this node leaves.
func (l *Links) AwaitNotice(ctx context.Context, limit time.Duration) {
	var over actor.Latch
	defer l.System.Clock().AfterFunc(limit, func() { over.Open() }).Stop()
	members := l.State().Members()
	if l.isIsolated() {
		var confirmed atomic.Int64
		for _, m := range members {
			l.ask(m.Node, limit, func(isolated any, _ error) {
				if isolated == true && confirmed.Add(1) == int64(len(members)) {
					over.Open()
				}
			})
		}
	}
	_ = l.System.Wait(ctx, &over) // the end of the phase only shortens the wait
}

// ask sends this node's departure to another node.
func (l *Links) ask(n membership.Node, limit time.Duration, then func(any, error)) {
	l.askAt(n, originPath, departure{l.Self}, limit, then)
}

func (l *Links) askAt(n membership.Node, path string, m departure, limit time.Duration, then func(any, error)) {
	_ = refAt(l.System, n, path).TellFrom(m, l.System.Promise(limit, then).PID()) // a drop fails the promise
}

// Drain is a step of a task of [transit.AddStopTask] in [actor.PhaseClusterExiting]. It waits until the node has sent its queued messages and the
// replies that it owes. If tellOrigins is set, it also waits until the nodes that send to this entrance or relay
// confirm that they have sent their last message. Drain gives up when no data of those nodes arrives.
func (l *Links) Drain(tellOrigins bool) {
	var senders []membership.Node
	if tellOrigins {
		senders = append(l.activeOrigins(activeFor), l.relays()...)
	}
	var over actor.Latch
	defer over.Open()
	confirmed := make([]actor.Latch, len(senders))
	for i, n := range senders {
		l.announce(n, transit.Patience(l.System, actor.PhaseClusterExiting), &over, &confirmed[i])
	}
	unconfirmed := func() (nodes []membership.Node) {
		for i, n := range senders {
			if !confirmed[i].IsOpen() {
				nodes = append(nodes, n)
			}
		}
		return nodes
	}
	progress := func() (sum uint64) {
		for _, n := range unconfirmed() {
			sum += actor.Arrivals(refAt(l.System, n, originPath))
		}
		return sum + l.replies.passed.Load()
	}
	drained := func() bool { return len(unconfirmed()) == 0 && l.Queued.Load()+l.replies.pending.Load() == 0 }
	transit.Await(context.Background(), l.System, transit.Transfer{
		What: "the messages of other zones", IsDone: drained, Progress: progress, CheckEvery: checkEvery,
	})
}

// Flush waits for the queued messages for as long as they move over a slow link.
func (l *Links) Flush() {
	if l.Queued.Load() == 0 || l.progress() == 0 {
		return
	}
	transit.Await(context.Background(), l.System, transit.Transfer{
		What: "the messages for other zones", IsDone: func() bool { return l.Queued.Load() == 0 },
		Progress: l.progress, Stall: forward.StallAfter, CheckEvery: checkEvery,
	})
}

// activeOrigins returns the nodes that have sent to this entrance or relay within a time, except those of unreachable zones.
func (l *Links) activeOrigins(within time.Duration) (origins []membership.Node) {
	since := l.System.Clock().Now().Add(-within).UnixNano()
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, f := range l.fences { //det:ok the result is sorted
		if zone, _ := zoneOf(l.State(), key.peer); f.used.Load() > since && !zone.Unreachable {
			origins = append(origins, key.peer)
		}
	}
	slices.SortFunc(origins, membership.Node.Compare)
	return slices.Compact(origins)
}

// relays returns the members of this zone through which origins currently reach this entrance.
func (l *Links) relays() (relays []membership.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.fences { //det:ok the result is sorted
		if via := f.via.Load(); via != nil {
			if _, local := l.State().Member(*via); local {
				relays = append(relays, *via)
			}
		}
	}
	slices.SortFunc(relays, membership.Node.Compare)
	return slices.Compact(relays)
}

// announce asks an origin or a relay until it has sent its last message to this node, or over opens. Each answer counts
// as progress. An origin that can't answer may still send through a relay, so that origin counts as finished only after
// it has sent nothing for the time quiet.
func (l *Links) announce(n membership.Node, quiet time.Duration, over, done *actor.Latch) {
	path := originPath
	if _, isRelay := l.State().Member(n); isRelay {
		path = backlogPath
	}
	l.askAt(n, path, departure{l.Self}, transit.Limit(l.System), func(finished any, err error) {
		if sends := finished == false || err != nil && slices.Contains(l.activeOrigins(quiet), n); sends && !over.IsOpen() {
			l.System.Clock().AfterFunc(checkEvery, func() { l.announce(n, quiet, over, done) })
			return
		}
		done.Open()
	})
}

// departures answers the nodes that leave.
type departures struct{ *Links }

// Deliver answers a departure.
func (d departures) Deliver(msg any, from actor.PID) error {
	m, ok := msg.(departure)
	if !ok {
		d.System.Drop(actor.PID{}, msg, from, actor.DropRefused)
		return errors.New("only a departure can be sent to " + originPath)
	}
	if _, local := d.State().Member(m.Node); local {
		return from.TellFrom(d.isIsolated(), actor.PID{})
	}
	zone, _ := zoneOf(d.State(), m.Node)
	if member, known := zone.State.Member(m.Node); known && member.Status.IsUp() || d.queuesFor(m.Node) {
		return from.TellFrom(false, actor.PID{})
	}
	forward.AfterReceipt(d.System, refAt(d.System, nodeOf(from), originPath), func() { // a reply could overtake the last messages
		_ = from.TellFrom(true, actor.PID{}) // a drop is counted
	})
	return nil
}

// queuesFor reports whether messages for an entrance wait on this node.
func (l *Links) queuesFor(entrance membership.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, c := range l.channels { //det:ok any match gives the same result
		if key.peer == entrance && c.isBusy() {
			return true
		}
	}
	return false
}
