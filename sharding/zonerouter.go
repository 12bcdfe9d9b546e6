package sharding

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/zones/crossing"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

const (
	// zoneWait is how long after the start of sharding messages wait for their zone to become known.
	zoneWait = 10 * time.Second
	// zoneLearnedIn is how long a member takes to learn of a zone that answers. The zone is polled
	// every second, and the news may have to pass through another member.
	zoneLearnedIn = 3 * time.Second
	// probeTimeout is the timeout for asking a node of another zone whether it has a region. A node
	// that hasn't confirmed one is asked again after reprobeAfter.
	probeTimeout = 2 * time.Second
	reprobeAfter = 10 * time.Second
	// maxZoneQueue is the number of buffered messages for a zone at which senders that may block
	// start to wait.
	maxZoneQueue = 1000
	// zoneSlots is the number of groups, called slots, into which the entities of another zone are
	// hashed. All entities of a slot use the same entrance.
	zoneSlots = 256
	// toldFor is how long a tell is assumed to be possibly still in flight through an entrance.
	// Connections give up on a message sooner than that.
	toldFor = time.Minute
)

// zoneRouter sends messages to the entities of other zones. Each message goes through an entrance,
// a node of that zone that has a region. It is safe for concurrent use.
type zoneRouter struct {
	*node
	host *host.Host
	// waitUntil is the time until which messages for an unknown zone are buffered instead of
	// refused.
	waitUntil time.Time
	// stall and slotStall time out the senders that are blocked on a queue that makes no progress.
	// stall applies to the queue for each zone. slotStall applies to the queues for groups of
	// entities whose entrance is unreachable.
	stall, slotStall *forward.Stall

	mu        sync.Mutex
	probes    map[membership.Node]*regionProbe
	entrances map[zoneSlot]membership.Node // current entrance for each group of entities
	toldAt    map[zoneSlot]time.Time       // time of the latest tell to each group of entities
	// buffered holds a queue for each zone whose messages are waiting, because the entrance for the
	// first of them is unknown, leaving or congested.
	buffered map[string]*messageQueue
	// slotQueues holds a queue for each group of entities whose entrance is unreachable, so that
	// its messages don't delay those of other groups.
	slotQueues map[zoneSlot]*messageQueue
	upAt       time.Time // when the router found its node Up; zero until then
	retrying   bool
	closed     bool
}

type messageQueue = forward.Queue[host.Message]

// zoneSlot identifies a group of entities in another zone, chosen by the hash of their ids, that
// use the same entrance.
type zoneSlot struct {
	zone string
	key  uint64
}

func slotOf(zone, id string) zoneSlot { return zoneSlot{zone, xxhash.Sum64String(id)%zoneSlots + 1} }

func (s zoneSlot) compare(other zoneSlot) int {
	return cmp.Or(cmp.Compare(s.zone, other.zone), cmp.Compare(s.key, other.key))
}

// regionProbe records whether a node in another zone has a region, and so can serve as an entrance.
type regionProbe struct {
	answered, absent, asking bool
	confirmed                bool // the node's region has replied, so it certainly exists
	at                       time.Time
	// sending is the number of sends in progress that use the probed node as their entrance.
	sending atomic.Int64
	// flushed opens when the leaving entrance has forwarded all messages from this node. It is nil
	// until a flush is requested.
	flushed *actor.Latch
}

func newZoneRouter(n *node, h *host.Host) *zoneRouter {
	z := &zoneRouter{
		node: n, host: h, waitUntil: n.sys.Clock().Now().Add(zoneWait),
		stall:     forward.NewStall(n.sys.Clock(), forward.StallAfter, forward.DeparturesOf(n.sys).Load),
		slotStall: new(forward.Gauges).Stall(n.sys),
		probes:    map[membership.Node]*regionProbe{}, entrances: map[zoneSlot]membership.Node{}, toldAt: map[zoneSlot]time.Time{},
		buffered: map[string]*messageQueue{}, slotQueues: map[zoneSlot]*messageQueue{},
	}
	n.cluster.Up().Notify(func() {
		z.mu.Lock()
		defer z.mu.Unlock()
		z.upAt = n.sys.Clock().Now()
	})
	return z
}

// send sends m to zone, or buffers it until an entrance is available. If the sender must wait,
// retry is a latch that opens when it should try again.
func (z *zoneRouter) send(zone string, m host.Message) (retry *actor.Latch, err error) {
	slot := slotOf(zone, m.ID)
	z.mu.Lock()
	if z.buffered[zone] == nil && z.usesSlotQueue(slot) {
		defer z.mu.Unlock()
		return z.bufferInSlot(slot, m)
	}
	var entrance membership.Node
	if z.buffered[zone] == nil || z.closed {
		entrance, err = z.enter(slot, m)
	}
	if err == nil && entrance == (membership.Node{}) {
		defer z.mu.Unlock()
		return z.buffer(zone, m)
	}
	// The message is sent after the lock is released. Count the send, so that a flush of a leaving
	// entrance waits for it.
	if p := z.probes[entrance]; p != nil {
		p.sending.Add(1)
		defer p.sending.Add(-1)
	}
	z.mu.Unlock()
	return z.pass(zone, entrance, err, m)
}

func (z *zoneRouter) pass(zone string, entrance membership.Node, err error, m host.Message) (*actor.Latch, error) {
	if err != nil {
		return nil, z.host.Refuse(m, err)
	}
	return host.Retry(z.host.Forward(z.refAt(zone, entrance, host.InboxRoot+z.name), m))
}

// enter returns the entrance through which to send m to slot, a group of entities in another zone.
// It returns zero and no error if m has to wait. If m is a tell, enter records the time, so that
// later messages don't overtake m through another entrance. The caller must hold z.mu.
func (z *zoneRouter) enter(slot zoneSlot, m host.Message) (membership.Node, error) {
	entrance, err := z.entrance(slot)
	if _, asks := actor.AskDeadline(m.From); !asks && entrance != (membership.Node{}) {
		z.toldAt[slot] = z.sys.Clock().Now()
	}
	return entrance, err
}

// usesSlotQueue reports whether new messages for slot, a group of entities in another zone, must
// wait in that group's own queue. They must if they are held for an unreachable entrance, or if
// earlier messages are in that queue. The caller must hold z.mu.
func (z *zoneRouter) usesSlotQueue(slot zoneSlot) bool {
	return z.slotQueues[slot] != nil || z.awaitsEntrance(slot)
}

// awaitsEntrance reports whether messages for slot, a group of entities in another zone, must wait
// for their unreachable entrance node instead of switching to another one. They must wait if that
// node may still forward earlier tells, because new messages could overtake those tells.
//
// There is no need to wait if only asks were sent: each asker has received its answer, or knows
// that its request is in doubt. The caller must hold z.mu.
func (z *zoneRouter) awaitsEntrance(slot zoneSlot) bool {
	view, _ := z.cluster.State().InZone(slot.zone)
	return z.awaitsEntranceIn(view, slot)
}

func (z *zoneRouter) awaitsEntranceIn(view membership.View, slot zoneSlot) bool {
	entrance := z.entrances[slot]
	if z.closed || !isUnreachable(view, entrance) {
		return false
	}
	m, _ := view.Member(entrance)
	return m.Status != membership.Down && z.sys.Clock().Now().Sub(z.toldAt[slot]) < toldFor
}

func isUnreachable(view membership.View, n membership.Node) bool {
	return slices.ContainsFunc(view.Unreachable(), func(m membership.Member) bool { return m.Node == n })
}

// buffer appends m to the queue of messages that wait to be sent to zone. The caller must hold
// z.mu.
func (z *zoneRouter) buffer(zone string, m host.Message) (*actor.Latch, error) {
	if z.buffered[zone] == nil {
		z.buffered[zone] = z.newQueue(maxZoneQueue, z.stall)
	}
	z.retryLater()
	return z.buffered[zone].Push(m, m.MayBlock)
}

// bufferInSlot appends m to the queue for slot, a group of entities in another zone whose messages
// wait for an unreachable entrance. The caller must hold z.mu.
func (z *zoneRouter) bufferInSlot(slot zoneSlot, m host.Message) (*actor.Latch, error) {
	if z.slotQueues[slot] == nil {
		z.slotQueues[slot] = z.newQueue(0, z.slotStall)
	}
	z.retryLater()
	return z.slotQueues[slot].Push(m, m.MayBlock)
}

func (z *zoneRouter) newQueue(blockThreshold int, stall *forward.Stall) *messageQueue {
	resume := func() {
		z.mu.Lock()
		defer z.mu.Unlock()
		z.flush()
	}
	return forward.New(forward.Config[host.Message]{
		System: z.sys, Capacity: z.host.NewRoom(), Drop: z.host.Drop, BlockThreshold: blockThreshold, Stall: stall, Resume: resume,
	})
}

// refAt returns a ref to path on the node entrance in zone. If the direct link is broken, the ref
// relays messages through another member.
func (z *zoneRouter) refAt(zone string, entrance membership.Node, path string) actor.PID {
	return crossing.Ref(z.sys, crossing.Target{Zone: zone, Node: entrance, Path: path, Role: z.config.Role})
}

// entrance chooses the node that forwards this node's messages to slot, a group of entities in
// another zone. It keeps the previous choice if possible, to preserve the order of messages. It
// returns zero and no error if the messages have to wait. The caller must hold z.mu.
func (z *zoneRouter) entrance(slot zoneSlot) (none membership.Node, _ error) {
	zone := slot.zone
	if z.closed {
		return none, fmt.Errorf("this node has ended: %w", actor.ErrStopped)
	}
	view, _ := z.cluster.State().InZone(zone)
	key := slot.key
	first, known := gossip.Entrance(view, z.config.Role, key)
	switch {
	case known:
	case z.sys.Clock().Now().Before(z.waitUntil):
		return none, nil
	default:
		return none, fmt.Errorf("no node of zone %q with the role %q is known", zone, z.config.Role)
	}
	// A slot keeps its entrance, because messages through another node could overtake earlier
	// messages. If the entrance is leaving, switch only after it has forwarded them.
	former := z.entrances[slot]
	if m, member := view.Member(former); member && !isUnreachable(view, former) && !z.probe(zone, former).absent {
		if m.Status.IsUp() {
			return former, nil
		}
		p := z.probes[former]
		if p.flushed == nil {
			inbox := crossing.Target{Zone: zone, Node: former, Path: host.InboxRoot + z.name, Role: z.config.Role}
			p.flushed = crossing.Flushed(z.sys, inbox, &p.sending, host.Flush{})
		}
		if !p.flushed.IsOpen() {
			return none, nil
		}
	}
	if z.awaitsEntranceIn(view, slot) { // the caller may have seen an older view
		return none, nil
	}
	for n := first; ; {
		switch p := z.probe(zone, n); {
		case !p.answered:
			return none, nil
		case !p.absent:
			z.entrances[slot] = n
			return n, nil
		}
		key++
		n, _ = gossip.Entrance(view, z.config.Role, key)
		if n == first {
			return none, fmt.Errorf("no node of zone %q has started sharding %q", zone, z.name)
		}
	}
}

// probe returns the record of whether node n has a region. If the record is new, or unconfirmed and
// stale, probe also asks n in the background. The caller must hold z.mu.
func (z *zoneRouter) probe(zone string, n membership.Node) *regionProbe {
	p := z.probes[n]
	if p == nil {
		z.forgetRemoved()
		p = &regionProbe{}
		z.probes[n] = p
	}
	if p.asking || p.answered && (p.confirmed || z.sys.Clock().Now().Sub(p.at) < reprobeAfter) {
		return p
	}
	p.asking = true
	// Ask on another goroutine: the callback locks z.mu, which the caller holds.
	z.sys.Executor().Go(func() {
		promise := z.sys.Promise(probeTimeout, func(_ any, err error) {
			z.mu.Lock()
			defer z.mu.Unlock()
			// Only an explicit reply counts as absent. A node that is cut off may well have a
			// region.
			p.answered, p.asking, p.absent, p.confirmed, p.at = true, false, isAbsent(err), err == nil, z.sys.Clock().Now()
			z.flush()
		})
		_ = z.refAt(zone, n, "/system/"+actorName(z.name)).TellFrom(actor.Identify{}, promise.PID()) // a drop fails the promise
	})
	return p
}

// forgetRemoved forgets the nodes that are no longer members of any zone.
func (z *zoneRouter) forgetRemoved() {
	state := z.cluster.State()
	maps.DeleteFunc(z.probes, func(n membership.Node, _ *regionProbe) bool {
		_, local := state.Member(n)
		return !local && !slices.ContainsFunc(state.Zones(), func(other membership.Zone) bool {
			view, _ := state.InZone(other.Name)
			_, member := view.Member(n)
			return member
		})
	})
}

// flush sends the buffered messages whose entrance is available. The caller must hold z.mu.
func (z *zoneRouter) flush() {
	for _, slot := range slices.SortedFunc(maps.Keys(z.slotQueues), zoneSlot.compare) {
		if z.awaitsEntrance(slot) {
			z.slotQueues[slot].Hold() // the queue may have been opened while the entrance was reachable
		} else {
			z.slotQueues[slot].Open(func(m host.Message, _ bool) (*actor.Latch, error) { return z.forward(slot, m) })
		}
	}
	maps.DeleteFunc(z.slotQueues, func(_ zoneSlot, q *messageQueue) bool { return q.Len() == 0 })
	for _, zone := range slices.Sorted(maps.Keys(z.buffered)) {
		z.buffered[zone].Open(func(m host.Message, _ bool) (*actor.Latch, error) {
			slot := slotOf(zone, m.ID)
			if z.usesSlotQueue(slot) {
				return z.bufferInSlot(slot, m)
			}
			return z.forward(slot, m)
		})
	}
	maps.DeleteFunc(z.buffered, func(_ string, q *messageQueue) bool { return q.Len() == 0 })
}

// forward sends the buffered message m, or returns forward.ErrHold if slot has no entrance yet. If
// the connection is full, it returns a latch that opens when the caller should try again. The
// caller must hold z.mu.
func (z *zoneRouter) forward(slot zoneSlot, m host.Message) (*actor.Latch, error) {
	entrance, err := z.enter(slot, m)
	if err == nil && entrance == (membership.Node{}) {
		return nil, forward.ErrHold
	}
	m.MayBlock = true
	return z.pass(slot.zone, entrance, err, m)
}

// retryLater schedules a periodic flush, which repeats for as long as messages are buffered. The
// caller must hold z.mu.
func (z *zoneRouter) retryLater() {
	if z.retrying || len(z.buffered)+len(z.slotQueues) == 0 {
		return
	}
	z.retrying = true
	z.sys.Clock().AfterFunc(tickEvery, func() {
		z.mu.Lock()
		defer z.mu.Unlock()
		z.retrying = false
		z.flush()
		z.retryLater()
	})
}

// explain returns the reason why messages for entity id in zone are waiting or, if they aren't, the
// ref on the entrance to which they are sent.
func (z *zoneRouter) explain(zone, id string) (next actor.PID, cause error) {
	z.mu.Lock()
	defer z.mu.Unlock()
	slot := slotOf(zone, id)
	if z.awaitsEntrance(slot) {
		return next, fmt.Errorf("node %s of zone %q is unreachable, and may still pass on earlier messages", z.entrances[slot].Addr, zone)
	}
	entrance, err := z.entrance(slot)
	if entrance == (membership.Node{}) {
		return next, cmp.Or(err, fmt.Errorf("no node of zone %q that runs sharding %q is known yet", zone, z.name))
	}
	return z.host.InboxAt(entrance), nil
}

// reaches reports whether zone is reachable and has an entrance for the entity id, or whether this
// node is still finding that out.
func (z *zoneRouter) reaches(zone, id string) bool {
	zones := z.cluster.State().Zones()
	known := slices.IndexFunc(zones, func(other membership.Zone) bool { return other.Name == zone })
	if known >= 0 && zones[known].Unreachable {
		return false
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if known < 0 && zone != z.cluster.Config().Zone && !z.upAt.IsZero() && z.sys.Clock().Now().Sub(z.upAt) >= zoneLearnedIn {
		return false
	}
	_, err := z.entrance(slotOf(zone, id))
	return err == nil
}

// isIdle reports whether no message is buffered.
func (z *zoneRouter) isIdle() bool {
	z.mu.Lock()
	defer z.mu.Unlock()
	return len(z.buffered)+len(z.slotQueues) == 0
}

// close refuses the buffered messages and all later ones.
func (z *zoneRouter) close() {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.closed = true
	z.flush()
}
