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
	"github.com/troupe-go/troupe/sharding/internal/host"
)

const (
	// zoneWait is how long after the start of sharding messages wait for their zone to become known.
	zoneWait = 10 * time.Second
	// probeTimeout limits the question whether a node of another zone has a region, and reprobeAfter
	// is the time after which a node that hasn't confirmed one is asked again.
	probeTimeout = 2 * time.Second
	reprobeAfter = 10 * time.Second
	// zoneQueueMax is how many messages wait for a zone before patient senders wait instead.
	zoneQueueMax = 1000
	// zoneSlots is the number of groups of entities that share a gateway into a zone.
	zoneSlots = 256
)

// zoneRouter sends messages into other zones, each through a node there that has a region. It is safe
// for concurrent use.
type zoneRouter struct {
	*node
	host      *host.Host
	stall     backpressure.After // until senders give up a full buffer
	waitUntil time.Time          // for zones that aren't known

	mu       sync.Mutex
	probes   map[membership.Node]*regionProbe
	gateways map[zoneSlot]membership.Node // in use
	buffered map[string][]host.Message    // by zone
	senders  backpressure.Waiters         // for room in buffered
	room     *actor.Latch                 // the latest that flushAfter has waited for
	retrying bool
	closed   bool
}

// zoneSlot is a group of entities of another zone.
type zoneSlot struct {
	zone string
	key  uint64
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
		stall:  backpressure.Idle(n.sys.Clock(), host.FullWaitMax, backpressure.DeparturesOf(n.sys).Load),
		probes: map[membership.Node]*regionProbe{}, buffered: map[string][]host.Message{},
		gateways: map[zoneSlot]membership.Node{},
	}
}

// send sends a message to a zone, or buffers it until its way is known.
func (z *zoneRouter) send(zone string, m host.Message) error {
	z.mu.Lock()
	gateway, err := z.gateway(zone, m.ID)
	queue := z.buffered[zone]
	if err == nil && (gateway == membership.Node{} || len(queue) > 0) {
		defer z.mu.Unlock()
		if m.Patient && len(queue) >= zoneQueueMax {
			if retry := z.senders.Wait(&z.mu, z.stall); retry != nil {
				return host.RetryAfter(retry)
			}
		}
		if err = z.host.Reserve(&m, queue); err == nil {
			z.buffered[zone] = append(queue, m)
			z.retryLater()
		}
		return err
	}
	if p := z.probes[gateway]; p != nil {
		p.sending.Add(1)
		defer p.sending.Add(-1)
	}
	z.mu.Unlock()
	return z.pass(zone, gateway, err, m)
}

func (z *zoneRouter) pass(zone string, gateway membership.Node, err error, m host.Message) error {
	if err != nil {
		return z.host.Refuse(m, err)
	}
	return z.host.Forward(z.refAt(zone, gateway, host.InboxRoot+z.name), m)
}

// refAt returns a ref to a path of a gateway, which avoids a broken link.
func (z *zoneRouter) refAt(zone string, gateway membership.Node, path string) actor.PID {
	return crossing.Ref(z.sys, crossing.Target{Zone: zone, Node: gateway, Path: path, Role: z.config.Role})
}

// gateway returns the node through which messages for an entity enter a zone; zero if that isn't known
// yet. The caller holds the lock.
func (z *zoneRouter) gateway(zone, id string) (none membership.Node, _ error) {
	if z.closed {
		return none, fmt.Errorf("this node has ended: %w", actor.ErrStopped)
	}
	view, _ := z.cluster.State().InZone(zone)
	slot := zoneSlot{zone, xxhash.Sum64String(id)%zoneSlots + 1}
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
	lost := slices.ContainsFunc(view.Unreachable(), func(m membership.Member) bool { return m.Node == former })
	if m, member := view.Member(former); member && !lost && !z.probe(zone, former).absent {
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
	for n := first; ; {
		switch p := z.probe(zone, n); {
		case !p.answered:
			return none, nil
		case !p.absent:
			z.gateways[slot] = n
			return n, nil
		}
		key++
		if n, _ = view.Entrance(z.config.Role, key); n == first {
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
	for _, zone := range slices.Sorted(maps.Keys(z.buffered)) {
		queue, sent := z.buffered[zone], 0
		for _, m := range queue {
			gateway, err := z.gateway(zone, m.ID)
			if err == nil && gateway == (membership.Node{}) {
				break
			}
			m.Patient = true
			if retry, _ := host.Retry(z.pass(zone, gateway, err, m)); retry != nil { // a drop is counted
				z.flushAfter(retry)
				break
			}
			sent++
		}
		if sent > 0 {
			backpressure.Open(z.senders.Release())
		}
		z.host.Release(queue[:sent])
		if z.buffered[zone] = queue[sent:]; sent == len(queue) {
			delete(z.buffered, zone)
		}
	}
}

// flushAfter flushes when a full connection has room. The caller holds the lock.
func (z *zoneRouter) flushAfter(room *actor.Latch) {
	if z.room == room {
		return
	}
	z.room = room
	room.Notify(func() {
		z.sys.Clock().AfterFunc(0, func() { // not on the goroutine that writes to the connection
			z.mu.Lock()
			defer z.mu.Unlock()
			z.flush()
		})
	})
}

// retryLater flushes as long as messages are buffered. The caller holds the lock.
func (z *zoneRouter) retryLater() {
	if z.retrying || len(z.buffered) == 0 {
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
	gateway, err := z.gateway(zone, id)
	if gateway == (membership.Node{}) {
		return next, cmp.Or(err, fmt.Errorf("no node of zone %q that runs sharding %q is known yet", zone, z.name))
	}
	return z.host.InboxAt(gateway), nil
}

// isIdle reports whether no message is buffered.
func (z *zoneRouter) isIdle() bool {
	z.mu.Lock()
	defer z.mu.Unlock()
	return len(z.buffered) == 0
}

// close refuses the buffered messages and all later ones.
func (z *zoneRouter) close() {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.closed = true
	z.flush()
}
