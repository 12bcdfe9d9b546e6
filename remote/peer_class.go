package remote

import (
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// peerClass tracks the access class of the node at one address, and chooses the secret for dialing
// that address. It also keeps a client or an observer from impersonating a member.
type peerClass struct {
	lastAccepted atomic.Pointer[lastAccepted] // most recent incarnation whose connection was accepted
	// trimSecret is set if the peer has refused the untrimmed secret. The next handshake then uses
	// the secret without leading and trailing white space.
	trimSecret atomic.Bool

	// probes counts the connections that were dialed only to find out which incarnation is at the
	// address. This field and the next are only used within peer.run, and need no lock.
	probes   int
	answered uint64 // the incarnation that last answered when this node dialed
}

// lastAccepted is an incarnation whose inbound connection was accepted, together with the access class
// that it authenticated as.
type lastAccepted struct {
	uid   uint64
	class Class
}

// forbids reports whether to refuse a connection that claims the incarnation uid with the given
// class, because uid has already connected with more permissions. This keeps a node that knows a
// less privileged secret from impersonating that incarnation. a may be nil.
func (a *lastAccepted) forbids(uid uint64, class Class) bool {
	return a != nil && a.uid == uid && a.class < class
}

// recordClass records the class of a connection from the incarnation uid. It must only be called
// once the association has accepted the claimed identity. ok is false if uid has connected with
// more permissions before. impostor is true if uid has connected with fewer permissions before; the
// caller must then close those earlier connections.
func (c *peerClass) recordClass(uid uint64, class Class) (ok, impostor bool) {
	for {
		was := c.lastAccepted.Load()
		same := was != nil && was.uid == uid
		switch {
		case was.forbids(uid, class):
			return false, false
		case same && was.class == class:
			return true, false
		case c.lastAccepted.CompareAndSwap(was, &lastAccepted{uid: uid, class: class}):
			return true, same
		}
	}
}

// classOf returns the access class of the incarnation uid. If none is recorded, it returns
// Observer, the least privileged class.
func (c *peerClass) classOf(uid uint64) Class {
	if a := c.lastAccepted.Load(); a != nil && a.uid == uid {
		return a.class
	}
	return Observer
}

// isMember reports whether the incarnation uid has the class Member, which is assumed unless it has
// connected with another class.
func (c *peerClass) isMember(uid uint64) bool {
	a := c.lastAccepted.Load()
	return a == nil || a.uid != uid || a.class == Member
}

// secret returns the secret with which this node authenticates to the peer, and that secret's
// class. For example, if the peer has connected as a client, it returns the client secret.
func (c *peerClass) secret(table *secretTable) (Secret, Class) {
	return table.first(c.last())
}

// secretVariant returns secret without its surrounding white space if the peer has refused the
// untrimmed form, and otherwise secret itself.
func (c *peerClass) secretVariant(secret Secret) Secret {
	if c.trimSecret.Load() && secret.trimmed != nil {
		return Secret{material: secret.trimmed}
	}
	return secret
}

// last returns the class of the most recently accepted incarnation, or Member if there is none.
func (c *peerClass) last() Class {
	if a := c.lastAccepted.Load(); a != nil {
		return a.class
	}
	return Member
}

// probeSecret chooses the secret for a probe, a connection that this node dials to find out which
// incarnation is at the peer's address. It also returns the secret's class (member, client or
// observer). pendingInbounds are the classes of the inbound connections that claim to come from
// that address.
//
// Successive probes alternate between two choices:
//
//   - The most privileged class among pendingInbounds and the last accepted connection. This lets a
//     member answer even if an impostor claims its address.
//   - The class of the last entry in pendingInbounds.
func (c *peerClass) probeSecret(table *secretTable, pendingInbounds []Class) (Secret, Class) {
	c.probes++
	if c.probes%2 == 0 && len(pendingInbounds) > 0 {
		return table.first(pendingInbounds[len(pendingInbounds)-1])
	}
	return table.first(slices.Min(append([]Class{c.last()}, pendingInbounds...)))
}

// forgetImpostor checks, after this node has dialed the peer's address, whether a client or
// observer had falsely claimed that address. The parameter as is the class of the secret used for
// the dial. answers is the uid of the incarnation that responded, or 0 if the dial was refused.
//
// The client or observer recorded in c.lastAccepted is an impostor if it has responded neither to
// this dial nor to an earlier one. forgetImpostor then deletes the record, so that the next dial
// uses the members' secret, and returns true.
func (c *peerClass) forgetImpostor(lane proto.LaneID, as Class, answers uint64) bool {
	a := c.lastAccepted.Load()
	return lane != proto.LaneProbe && as != Member && a != nil && a.class != Member && a.uid != answers && a.uid != c.answered &&
		c.lastAccepted.CompareAndSwap(a, nil)
}
