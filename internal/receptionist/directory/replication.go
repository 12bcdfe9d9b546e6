package directory

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// Replicator connects a directory with those of other nodes. Its methods may be called on any
// goroutine, and never with the directory's lock held.
type Replicator interface {
	// Wake signals that [Directory.TakeChanges] has new changes to return. It must not block.
	Wake()
	// Forward asks the node of the remote actor ref to register it under key, or to deregister it
	// if add is false.
	Forward(key Key, ref actor.PID, add bool)
	// Relay returns the message that carries a publication to another node. encoded is msg in the
	// format of codec.Registry.Append, or nil if msg hasn't been encoded yet.
	Relay(key string, msg any, encoded []byte) any
	// CountedRelay is like Relay, for a node that has streams of the topic.
	CountedRelay(key string, msg any, encoded []byte, stamp Stamp) any
	// IsAlone reports whether this node knows no other member, and isn't configured to look for one.
	IsAlone() bool
	// HasJoined reports whether this node is a member of a cluster.
	HasJoined() bool
	// IsOnlyHost reports whether no other member of this zone may host the entity type or the
	// singleton with the given kind and name in its clusteraccess.Declaration, while this node may.
	IsOnlyHost(kind, name string) bool
	// Announce opens done once all reachable members know that this node has streams of topic, under
	// the number subscription.
	Announce(topic Key, subscription uint64, done *actor.Latch)
	// Waiting returns the reason why the registrations of other nodes haven't arrived yet.
	Waiting() error
}

// Node is an incarnation of a node.
type Node struct {
	Addr string
	UID  uint64
}

// Compare orders nodes in the same way on every node.
func (n Node) Compare(o Node) int {
	return cmp.Or(cmp.Compare(n.Addr, o.Addr), cmp.Compare(n.UID, o.UID))
}

// Member is a member of the cluster.
type Member struct {
	Node
	Zone string
	// Reachable reports whether the member is reachable and neither exiting nor down.
	Reachable bool
	// NoReceptionist is set if the member is known not to run the cluster's receptionist.
	NoReceptionist bool
}

// Members is a view of the cluster. It is immutable.
type Members struct {
	// Zoned reports whether the cluster is divided into zones.
	Zoned bool
	// Zones are the zones that can be reached, beginning with this node's.
	Zones []string
	// Nodes holds the members of the reachable zones, by UID.
	Nodes map[uint64]Member
	// Doubted holds the UIDs of the members of all zones that are neither exiting nor down, but are
	// reported as unreachable. They may well be alive, so publications are still sent to them.
	Doubted map[uint64]bool
}

func (m Members) zone() string { return m.Zones[0] }

// Change is a local registration or deregistration that must be replicated to other nodes.
type Change struct {
	// Key is the key that has changed. The registration of a local actor and its later removal use
	// the same pointer.
	Key *Key
	Add bool
	// Ref is the actor that was registered or deregistered as a service. It is zero for a topic
	// subscription, because other nodes learn only whether this node has any subscribers.
	Ref actor.PID
	// Durable identifies the entity or singleton that was added or removed. It is zero for an
	// ordinary actor.
	Durable Durable
	// Subscription, unless it is 0, means that the topic has got its first stream on this node, or
	// has lost its last. Each such period has a higher number, so that the counts of publications
	// from an earlier one aren't mistaken for losses.
	Subscription uint64
}

// Remote describes one registration on another node.
type Remote struct {
	Node Node
	// Ref is the actor of a service, or the actor that relays publications to the node's subscribers.
	Ref actor.PID
	// RelayKey is the key to send with each publication to that node; see [RelayKey]. It is
	// empty for a service.
	RelayKey string
}

// remoteRefs holds the actors that one other node has registered under a key.
type remoteRefs struct {
	node     Node
	relayKey string
	refs     set[actor.PID]
	outlet   *outlet // nil unless the node has streams of the topic
}

func (e *entry) remoteOn(node Node) (at int, known bool) {
	return slices.BinarySearchFunc(e.remote, node, func(r *remoteRefs, n Node) int { return r.node.Compare(n) })
}

type durableEntry struct {
	key Key
	ref Durable
}

// replication holds the state that a directory shares with its [Replicator]: the view of the
// cluster, and the local changes that await replication.
type replication struct {
	replicator Replicator // link to other nodes; nil if the directory isn't replicated
	members    Members
	suspects   []Node // currently suspected members
	changes    []Change
	unshared   map[durableEntry]bool // entity and singleton registrations with unreplicated changes
	woken      bool                  // whether the replicator has been notified of the changes
}

// wake reports whether the caller must notify the replicator of new changes. It returns true only
// once until the changes are taken.
func (r *replication) wake() bool {
	if r.woken || len(r.changes) == 0 {
		return false
	}
	r.woken = true
	return true
}

// reaches reports whether messages for the registrations in in are sent to their node. doubted is
// set if that node is reported as unreachable. It then receives only publications, and no sender
// waits for it.
func (r *replication) reaches(in *remoteRefs) (sent, doubted bool) {
	if r.members.Nodes[in.node.UID].Reachable {
		return true, false
	}
	doubted = in.relayKey != "" && r.members.Doubted[in.node.UID]
	return doubted, doubted
}

// Replicate attaches r to the directory, which must still be empty. Until [Directory.Synchronized]
// is called, the directory assumes that other nodes may have registrations that it hasn't seen.
func (d *Directory) Replicate(r Replicator, members Members) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.replication.replicator != nil || len(d.entries) > 0 {
		return fmt.Errorf("%w: the directory is in use", actor.ErrNameTaken)
	}
	d.replication = replication{replicator: r, members: members}
	d.startup.active, d.startup.began = true, d.sys.Clock().Now()
	d.unreplicated.settled.Store(true)
	return nil
}

// TakeChanges returns the local changes since the last call, in order.
func (d *Directory) TakeChanges() []Change {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := &d.replication
	changes := r.changes
	r.changes, r.unshared, r.woken = nil, nil, false
	return changes
}

// recordLocal queues the registration of ref under e.key, or its removal if add is false, for
// replication to other nodes. For a topic, it queues only the arrival of the first local subscriber
// and the removal of the last.
func (d *Directory) recordLocal(e *entry, ref actor.PID, add bool) {
	r := &d.replication
	switch {
	case r.replicator == nil:
	case !e.key.IsSubscription():
		r.changes = append(r.changes, Change{Key: &e.key, Add: add, Ref: ref})
	case add && e.local.size == 1, !add && e.local.size == 0:
		r.changes = append(r.changes, Change{Key: &e.key, Add: add})
	}
}

func (d *Directory) recordDurable(key Key, ref Durable, add bool) {
	r := &d.replication
	if r.replicator == nil {
		return
	}
	if r.unshared == nil {
		r.unshared = map[durableEntry]bool{}
	}
	r.unshared[durableEntry{key, ref}] = true
	r.changes = append(r.changes, Change{Key: &key, Add: add, Durable: ref})
}

// SetMembers replaces the view of the cluster. Entries of nodes that aren't in it are ignored.
func (d *Directory) SetMembers(members Members) {
	d.mu.Lock()
	defer d.unlock()
	d.replication.members = members
	if self, ok := members.Nodes[d.sys.UID()]; ok && !self.Reachable && !members.Doubted[self.UID] {
		d.outlets.leaving = true
	}
	d.reachabilityChanged()
}

// SetSuspects replaces the list of suspected members. The list affects only the choice of one
// recipient among several. Listings and broadcasts still include those members, which may be alive.
func (d *Directory) SetSuspects(nodes []Node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.replication.suspects = nodes
}

// SetRemote records that another node has registered the actor r.Ref under key, or has deregistered
// it if present is false. If that is a change, the key's listeners are notified.
func (d *Directory) SetRemote(key Key, r Remote, present bool) {
	d.mu.Lock()
	defer d.unlock()
	e := d.ensure(key)
	at, known := e.remoteOn(r.Node)
	if present && !known {
		e.remote = slices.Insert(e.remote, at, &remoteRefs{node: r.Node, relayKey: r.RelayKey})
	}
	switch {
	case present && e.remote[at].refs.add(r.Ref):
	case !present && known && e.remote[at].refs.remove(r.Ref):
		if e.remote[at].refs.size == 0 {
			d.outlets.remove(e.remote[at])
			e.remote = slices.Delete(e.remote, at, at+1)
		}
	default:
		d.prune(e)
		return
	}
	d.changed(e)
}
