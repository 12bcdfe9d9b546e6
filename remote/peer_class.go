package remote

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

type peerClass struct {
	admitted   atomic.Pointer[admitted] // the last incarnation that was let in
	trimSecret atomic.Bool              // the peer has refused the secret with the white space at its ends

	// Only the runner touches the rest.
	probes   int    // how often the address was asked who is there
	answered uint64 // the incarnation that last answered when this node dialed
}

// admitted is an incarnation that was let in, and the class that it has proved.
type admitted struct {
	uid   uint64
	class Class
}

// forbids reports whether an incarnation must not come in as a class: it was let in with
// more permissions before, and a node that only knows a lesser secret must not pass for
// it.
func (a *admitted) forbids(uid uint64, class Class) bool {
	return a != nil && a.uid == uid && a.class < class
}

// admit notes the class of an incarnation that is let in, and reports whether it may be
// let in. It doesn't note nodes that only knock: they may not be who they claim to be. If
// the same incarnation had come in as a lesser class, that was an impostor, and its
// connections have to end.
func (c *peerClass) admit(uid uint64, class Class) (ok, impostor bool) {
	for {
		was := c.admitted.Load()
		same := was != nil && was.uid == uid
		switch {
		case was.forbids(uid, class):
			return false, false
		case same && was.class == class:
			return true, false
		case c.admitted.CompareAndSwap(was, &admitted{uid: uid, class: class}):
			return true, same
		}
	}
}

// classOf returns the class of an incarnation; the least one if it never came in.
func (c *peerClass) classOf(uid uint64) Class {
	if a := c.admitted.Load(); a != nil && a.uid == uid {
		return a.class
	}
	return Observer
}

// isMember reports whether an incarnation counts as a member, which it does unless it is
// known as something else.
func (c *peerClass) isMember(uid uint64) bool {
	a := c.admitted.Load()
	return a == nil || a.uid != uid || a.class == Member
}

// secret returns the secret by which this node proves itself to the peer, and its class.
// To a node that came in as a client, that is the secret of the clients.
func (c *peerClass) secret(table *secretTable) (Secret, Class) {
	return table.first(c.last())
}

// spelled returns a secret in the form that the peer accepts.
func (c *peerClass) spelled(secret Secret) Secret {
	if c.trimSecret.Load() && secret.trimmed != nil {
		return Secret{material: secret.trimmed}
	}
	return secret
}

// last returns the class of the last incarnation that was let in.
func (c *peerClass) last() Class {
	if a := c.admitted.Load(); a != nil {
		return a.class
	}
	return Member
}

// probeSecret returns the secret for asking the address who is there, while nodes of some
// classes knock and claim to be there. At first it is the secret of the class with the
// most permissions, so a member answers if another node has claimed its address. Then it
// alternates with the secrets of the knockers' classes.
func (c *peerClass) probeSecret(table *secretTable, pendingInbounds []Class) (Secret, Class) {
	class := c.last()
	c.probes++
	for _, k := range pendingInbounds {
		if c.probes%2 == 0 {
			class = k
		} else {
			class = min(class, k)
		}
	}
	return table.first(class)
}

// disproved reports whether a node was let in that had claimed another node's address.
// This node has dialed the address to prove itself as a lesser class, and a different
// node answered, or refused; the node that was let in has never answered there. It is
// forgotten, so the next attempt meets a member.
func (c *peerClass) disproved(lane proto.LaneID, as Class, answers uint64) bool {
	a := c.admitted.Load()
	return lane != proto.LaneProbe && as != Member && a != nil && a.class != Member && a.uid != answers && a.uid != c.answered &&
		c.admitted.CompareAndSwap(a, nil)
}
