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
	"github.com/troupe-go/troupe/internal/clustered/crossing"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

const (
	// zoneWait is how long after the start of sharding messages wait for their zone to become known.
	zoneWait = 10 * time.Second
	// probeTimeout limits the question whether a node of another zone has a region, and reprobeAfter
	// is the time after which a node that hasn't confirmed one is asked again.
	probeTimeout = 2 * time.Second
	reprobeAfter = 10 * time.Second
	// maxZoneQueue is how many messages wait for a zone before patient senders wait instead.
	maxZoneQueue = 1000
	// zoneSlots is the number of groups of entities that share a gateway into a zone.
	zoneSlots = 256
	// toldFor is how long a tell counts as being on its way through a gateway. Connections give up earlier.
	toldFor = time.Minute
)

// zoneRouter sends messages into other zones, each through a node there that has a region. It is safe
// for concurrent use.
type zoneRouter struct {
	*node
	host      *host.Host
	waitUntil time.Time // for zones that aren't known
	// The stalls end the waits of senders for the queues in buffered and in parked.
	stall, parkedStall *backpressure.Stall

	mu       sync.Mutex
	probes   map[membership.Node]*regionProbe
	gateways map[zoneSlot]membership.Node // in use
	toldAt   map[zoneSlot]time.Time       // of the latest tell
	buffered map[string]*messageQueue     // by zone: the gateway of the first message is unknown, leaving or full
	parked   map[zoneSlot]*messageQueue   // the slot's gateway is unreachable; these messages delay no other slot
	retrying bool
	closed   bool
}

type messageQueue = forward.Queue[host.Message]

// zoneSlot is a group of entities of another zone.
type zoneSlot struct {
	zone string
	key  uint64
}

func slotOf(zone, id string) zoneSlot { return zoneSlot{zone, xxhash.Sum64String(id)%zoneSlots + 1} }

func (s zoneSlot) compare(other zoneSlot) int {
	return cmp.Or(cmp.Compare(s.zone, other.zone), cmp.Compare(s.key, other.key))
}

// regionProbe is what is known about the region of a node in another zone.
type regionProbe struct {
	answered, absent, asking bool
	confirmed                bool // the region itself has answered
	at                       time.Time
	sending                  atomic.Int64 // calls that have chosen the node as their gateway, and haven't returned yet
	flushed                  *actor.Latch // opens when the leaving node has passed on this node's messages; nil: not asked
}

func newZoneRouter(n *node, h *host.Host) *zoneRouter {
	return &zoneRouter{
		node: n, host: h, waitUntil: n.sys.Clock().Now().Add(zoneWait),
		stall:       backpressure.NewStall(n.sys.Clock(), forward.StallAfter, backpressure.DeparturesOf(n.sys).Load),
		parkedStall: new(forward.Gauges).Stall(n.sys),
		probes:      map[membership.Node]*regionProbe{}, gateways: map[zoneSlot]membership.Node{}, toldAt: map[zoneSlot]time.Time{},
		buffered: map[string]*messageQueue{}, parked: map[zoneSlot]*messageQueue{},
	}
}

// send sends a message to a zone, or buffers it until its way is known. Its results are those of ref.Ref.Send.
func (z *zoneRouter) send(zone string, m host.Message) (retry *actor.Latch, err error) {
	slot := slotOf(zone, m.ID)
	z.mu.Lock()
	if z.buffered[zone] == nil && z.isParked(slot) {
		defer z.mu.Unlock()
		return z.park(slot, m)
	}
	var gateway membership.Node
	if z.buffered[zone] == nil || z.closed {
		gateway, err = z.enter(slot, m)
	}
	if err == nil && gateway == (membership.Node{}) {
		defer z.mu.Unlock()
		return z.buffer(zone, m)
	}
	if p := z.probes[gateway]; p != nil {
		p.sending.Add(1)
		defer p.sending.Add(-1)
	}
	z.mu.Unlock()
	return z.pass(zone, gateway, err, m)
}

func (z *zoneRouter) pass(zone string, gateway membership.Node, err error, m host.Message) (*actor.Latch, error) {
	if err != nil {
		return nil, z.host.Refuse(m, err)
	}
	return host.Retry(z.host.Forward(z.refAt(zone, gateway, host.InboxRoot+z.name), m))
}

// enter is gateway for a message that is about to be sent. The caller holds the lock.
func (z *zoneRouter) enter(slot zoneSlot, m host.Message) (membership.Node, error) {
	gateway, err := z.gateway(slot)
	if _, asks := actor.AskDeadline(m.From); !asks && gateway != (membership.Node{}) {
		z.toldAt[slot] = z.sys.Clock().Now()
	}
	return gateway, err
}

// isParked reports whether new messages of a slot go into its own queue. The caller holds the lock.
func (z *zoneRouter) isParked(slot zoneSlot) bool {
	return z.parked[slot] != nil || z.awaitsGateway(slot)
}

// awaitsGateway reports whether the gateway of a slot is unreachable, and may still pass on earlier tells. Messages
// through another node could overtake those tells. A slot that has carried only asks doesn't wait: each asker has had its
// answer, or knows that its request is in doubt. The caller holds the lock.
func (z *zoneRouter) awaitsGateway(slot zoneSlot) bool {
	view, _ := z.cluster.State().InZone(slot.zone)
	return z.awaitsGatewayIn(view, slot)
}

func (z *zoneRouter) awaitsGatewayIn(view membership.View, slot zoneSlot) bool {
	gateway := z.gateways[slot]
	if z.closed || !isUnreachable(view, gateway) {
		return false
	}
	m, _ := view.Member(gateway)
	return m.Status != membership.Down && z.sys.Clock().Now().Sub(z.toldAt[slot]) < toldFor
}

func isUnreachable(view membership.View, n membership.Node) bool {
	return slices.ContainsFunc(view.Unreachable(), func(m membership.Member) bool { return m.Node == n })
}

// buffer puts a message into the queue of its zone. The caller holds the lock.
func (z *zoneRouter) buffer(zone string, m host.Message) (*actor.Latch, error) {
	if z.buffered[zone] == nil {
		z.buffered[zone] = z.newQueue(maxZoneQueue, z.stall)
	}
	z.retryLater()
	return z.buffered[zone].Push(m, m.MayBlock)
}

// park puts a message into the queue of its slot. The caller holds the lock.
func (z *zoneRouter) park(slot zoneSlot, m host.Message) (*actor.Latch, error) {
	if z.parked[slot] == nil {
		z.parked[slot] = z.newQueue(0, z.parkedStall)
	}
	z.retryLater()
	return z.parked[slot].Push(m, m.MayBlock)
}

func (z *zoneRouter) newQueue(blockThreshold int, stall *backpressure.Stall) *messageQueue {
	resume := func() {
		z.mu.Lock()
		defer z.mu.Unlock()
		z.flush()
	}
	return forward.New(forward.Config[host.Message]{
		System: z.sys, Room: z.host.NewRoom(), Drop: z.host.Drop, BlockThreshold: blockThreshold, Stall: stall, Resume: resume,
	})
}

// refAt returns a ref to a path of a gateway, which avoids a broken link.
func (z *zoneRouter) refAt(zone string, gateway membership.Node, path string) actor.PID {
	return crossing.Ref(z.sys, crossing.Target{Zone: zone, Node: gateway, Path: path, Role: z.config.Role})
}

// gateway returns the node through which the messages of a slot enter their zone; zero if that isn't known
// yet. The caller holds the lock.
func (z *zoneRouter) gateway(slot zoneSlot) (none membership.Node, _ error) {
	zone := slot.zone
	if z.closed {
		return none, fmt.Errorf("this node has ended: %w", actor.ErrStopped)
	}
	view, _ := z.cluster.State().InZone(zone)
	key := slot.key
	first, known := view.Entrance(z.config.Role, key)
	switch {
	case known:
	case z.sys.Clock().Now().Before(z.waitUntil):
		return none, nil
	default:
		return none, fmt.Errorf("no node of zone %q with the role %q is known", zone, z.config.Role)
	}
	// A slot keeps its gateway, because messages through another node could overtake earlier messages.
	former := z.gateways[slot]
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
	if z.awaitsGatewayIn(view, slot) { // the caller may have seen an older view
		return none, nil
	}
	for n := first; ; {
		switch p := z.probe(zone, n); {
		case !p.answered:
			return none, nil
		case !p.absent:
			z.gateways[slot] = n
			return n, nil
		}
		key++
		n, _ = view.Entrance(z.config.Role, key)
		if n == first {
			return none, fmt.Errorf("no node of zone %q has started sharding %q", zone, z.name)
		}
	}
}

// probe returns what is known about the region of a node, and asks the node if that is due. The caller
// holds the lock.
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
	z.sys.Executor().Go(func() { // without the lock, which the answer takes
		promise := z.sys.Promise(probeTimeout, func(_ any, err error) {
			z.mu.Lock()
			defer z.mu.Unlock()
			// A node that is cut off may well have a region.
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

// flush sends the buffered messages whose way is known now. The caller holds the lock.
func (z *zoneRouter) flush() {
	for _, slot := range slices.SortedFunc(maps.Keys(z.parked), zoneSlot.compare) {
		if z.awaitsGateway(slot) {
			z.parked[slot].Hold() // the gateway may have been back for a while
		} else {
			z.parked[slot].Open(func(m host.Message, _ bool) (*actor.Latch, error) { return z.forward(slot, m) })
		}
	}
	maps.DeleteFunc(z.parked, func(_ zoneSlot, q *messageQueue) bool { return q.Len() == 0 })
	for _, zone := range slices.Sorted(maps.Keys(z.buffered)) {
		z.buffered[zone].Open(func(m host.Message, _ bool) (*actor.Latch, error) {
			slot := slotOf(zone, m.ID)
			if z.isParked(slot) {
				return z.park(slot, m)
			}
			return z.forward(slot, m)
		})
	}
	maps.DeleteFunc(z.buffered, func(_ string, q *messageQueue) bool { return q.Len() == 0 })
}

// forward sends a message that has waited. Its results are those of a forward.Target. The caller holds the lock.
func (z *zoneRouter) forward(slot zoneSlot, m host.Message) (*actor.Latch, error) {
	gateway, err := z.enter(slot, m)
	if err == nil && gateway == (membership.Node{}) {
		return nil, forward.ErrHold
	}
	m.MayBlock = true
	return z.pass(slot.zone, gateway, err, m)
}

// retryLater flushes as long as messages are buffered. The caller holds the lock.
func (z *zoneRouter) retryLater() {
	if z.retrying || len(z.buffered)+len(z.parked) == 0 {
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

// explain returns why messages for an entity wait, or else the inbox that they go to.
func (z *zoneRouter) explain(zone, id string) (next actor.PID, cause error) {
	z.mu.Lock()
	defer z.mu.Unlock()
	slot := slotOf(zone, id)
	if z.awaitsGateway(slot) {
		return next, fmt.Errorf("node %s of zone %q is unreachable, and may still pass on earlier messages", z.gateways[slot].Addr, zone)
	}
	gateway, err := z.gateway(slot)
	if gateway == (membership.Node{}) {
		return next, cmp.Or(err, fmt.Errorf("no node of zone %q that runs sharding %q is known yet", zone, z.name))
	}
	return z.host.InboxAt(gateway), nil
}

// isIdle reports whether no message is buffered.
func (z *zoneRouter) isIdle() bool {
	z.mu.Lock()
	defer z.mu.Unlock()
	return len(z.buffered)+len(z.parked) == 0
}

// close refuses the buffered messages and all later ones.
func (z *zoneRouter) close() {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.closed = true
	z.flush()
}
