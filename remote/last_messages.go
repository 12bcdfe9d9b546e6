package remote

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// probeIDBase is added to the IDs of the actor.Identify messages that [lastMessages] sends, to
// distinguish them from IDs that the application chooses.
const probeIDBase = 0xf3a9_6c1d << 32

// lastMessages lets a stopping node check that the actors which other nodes have spawned on it have
// received all messages from those nodes. It is safe for concurrent use.
//
// The check uses a probe: an actor.Identify that is sent to the spawned actor's owner on the other
// node, with the spawned actor as its sender. The answer is therefore addressed to the spawned
// actor, and can't overtake earlier messages for that actor, whichever connections they use. The
// answer to an ordinary ask could overtake them. Every release answers an Identify, so the owner's
// node needs no knowledge of probes.
type lastMessages struct {
	// active is set once this stopping node waits for messages in transit to the actors that other
	// nodes have spawned on it. Until then, deliveries aren't recorded, and take no lock.
	active atomic.Bool

	mu sync.Mutex
	// byName maps the name of each actor that another node has spawned here to a record of the
	// messages received from that node.
	byName map[string]*ownerTraffic
}

// ownerTraffic records, during a shutdown, the messages that a remotely spawned actor receives from
// the node that spawned it.
type ownerTraffic struct {
	ownerAddr string
	// received counts the messages that a remotely spawned actor has received from the node that
	// spawned it, since the shutdown began to wait for messages in transit.
	received uint64
	// acknowledged is set while a remotely spawned actor is known to have received all messages
	// from the node that spawned it: that node has answered an actor.Identify, and no other message
	// from it has arrived since the Identify was created.
	acknowledged bool
}

// spawnedNameOf returns the name of the remotely spawned actor that has the given path or is an
// ancestor of it. It returns "" if there is none.
func spawnedNameOf(path string) string {
	below, ok := strings.CutPrefix(path, spawnedPath+"/")
	if !ok {
		return ""
	}
	name, _, _ := strings.Cut(below, "/")
	return name
}

// nextProbe creates the next actor.Identify to send to the owner of the actor spawned. needed is
// false if an earlier answer has shown that all messages from the owner's node have arrived. The
// probe's ID includes the current count of messages, so its answer is recognised as outdated if
// another message arrives first.
func (l *lastMessages) nextProbe(spawned, owner actor.PID) (probe actor.Identify, needed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.active.Swap(true) {
		l.byName = map[string]*ownerTraffic{}
	}
	name := spawnedNameOf(spawned.Location().Path)
	t := l.byName[name]
	if t == nil {
		t = &ownerTraffic{ownerAddr: owner.Location().Addr}
		l.byName[name] = t
	}
	return actor.Identify{ID: probeIDBase + t.received}, !t.acknowledged
}

// noteArrival records a message from the node at addr to the actor at path. It returns true if msg
// answers a probe, which this stopping node has sent in the actor's name to check for messages in
// transit. The actor must not receive such an answer.
func (l *lastMessages) noteArrival(addr, path string, msg any) (answersProbe bool) {
	name := spawnedNameOf(path)
	if name == "" {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.byName[name]
	if t == nil {
		return false
	}
	current := probeIDBase + t.received
	if answer, ok := msg.(actor.ActorIdentity); ok && probeIDBase <= answer.ID && answer.ID <= current {
		t.acknowledged = t.acknowledged || answer.ID == current
		return true
	}
	if addr == t.ownerAddr {
		t.received++
		t.acknowledged = false
	}
	return false
}
