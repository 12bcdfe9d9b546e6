package crossing

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// activeFor is how long a node of another zone counts as an active sender after its last message. A
// leaving node asks the active senders to confirm that they are finished.
const activeFor = time.Minute

// NoteContact records that another zone may know the members of this zone.
func (l *Links) NoteContact() { l.contacted.Store(true) }

// isIsolated reports whether this node has had no contact with another zone.
func (l *Links) isIsolated() bool { return !l.contacted.Load() && len(l.State().Zones()) == 0 }

// AwaitNotice waits for the duration limit, so that other zones have time to learn that this node
// is exiting.
//
// It returns earlier if all members of this zone confirm that they have had no contact with another
// zone. In that case there is nobody to inform: a zone that makes contact later sees from the start
// that this node is leaving.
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
	_ = l.System.Wait(ctx, &over) // if the shutdown phase times out, the wait is merely shorter
}

// ask notifies n that this node is leaving, and calls then with the answer, or with an error after
// at most limit.
func (l *Links) ask(n membership.Node, limit time.Duration, then func(any, error)) {
	l.askAt(n, originPath, departure{l.Self}, limit, then)
}

func (l *Links) askAt(n membership.Node, path string, m departure, limit time.Duration, then func(any, error)) {
	_ = refAt(l.System, n, path).TellFrom(m, l.System.Promise(limit, then).PID()) // a drop fails the promise
}

// Drain waits, during shutdown, until this node has sent its queued messages and its outstanding
// replies to other zones. If tellOrigins is set, it also waits until the nodes that use this node
// as an entrance or relay confirm that they have sent their last message. It gives up when data
// from those nodes stops arriving.
//
// Call it from a task that is registered with [transit.AddStopTask] for
// [actor.PhaseClusterExiting].
func (l *Links) Drain(tellOrigins bool) {
	var senders []membership.Node
	if tellOrigins {
		senders = append(l.activeOrigins(activeFor), l.relays()...)
	}
	var over actor.Latch
	defer over.Open()
	confirmed := make([]actor.Latch, len(senders))
	for i, n := range senders {
		l.announce(n, transit.DefaultStall(l.System, actor.PhaseClusterExiting), &over, &confirmed[i])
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
			sum += access.Direct.Arrivals(refAt(l.System, n, originPath))
		}
		return sum + l.replies.passed.Load()
	}
	drained := func() bool { return len(unconfirmed()) == 0 && l.Queued.Load()+l.replies.pending.Load() == 0 }
	transit.Await(context.Background(), l.System, transit.Transfer{
		What: "the messages of other zones", IsDone: drained, Progress: progress, CheckEvery: checkEvery,
	})
}

// Flush waits until the queued messages for other zones are sent, and gives up if they stop making
// progress.
func (l *Links) Flush() {
	if l.Queued.Load() == 0 || l.progress() == 0 {
		return
	}
	transit.Await(context.Background(), l.System, transit.Transfer{
		What: "the messages for other zones", IsDone: func() bool { return l.Queued.Load() == 0 },
		Progress: l.progress, Stall: forward.StallAfter, CheckEvery: checkEvery,
	})
}

// activeOrigins returns the nodes of other zones whose latest message to or through this node is
// more recent than within. It omits nodes in unreachable zones.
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

// relays returns the members of this zone that currently relay messages from other zones to this
// node.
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

// announce repeatedly notifies the node n that this node is leaving. n is either a sender in
// another zone, or a member of this zone that relays messages. Each answer counts as progress of
// the shutdown.
//
// announce stops and opens done in any of these cases:
//
//   - n confirms that it has sent its last message.
//   - n doesn't answer, and has been silent for the duration quiet. A missing answer alone isn't
//     enough, because n may still be sending through a relay.
//   - The latch over is open.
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

// departures handles the departure messages that leaving nodes send to this node.
type departures struct{ *Links }

// Deliver answers a leaving node with a bool. For a node of another zone, the answer is whether
// this node has finished sending to it. For a node of this zone, it is whether this node has had no
// contact with other zones.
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
	// An immediate reply could overtake the last messages.
	forward.AfterReceipt(d.System, refAt(d.System, nodeOf(from), originPath), func() {
		_ = from.TellFrom(true, actor.PID{}) // a drop becomes a dead letter
	})
	return nil
}

// queuesFor reports whether this node still has messages queued for entrance, a node of another
// zone.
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
