package remote

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Nodes compare their message types by two fingerprints of their registries. The first is taken
// when remoting starts, and is part of the node's identity. A service registers its own types after
// that, in its setup function, so it takes a second one when the setup has ended. The second can't
// replace the first: nodes of release 0.11 compare both with their own, and a peer may connect while
// the setup is still running.
//
// A dialer sends the second fingerprint in its hello. An acceptor sends it as a reply, after the
// welcome or at the end of its setup, whichever is later.

// peerTypes holds the result of comparing a peer's message types with those of this node.
type peerTypes struct {
	// differing is the latest incarnation that was found to have other types, or 0.
	differing atomic.Uint64

	// afterSetup is the fingerprint that the incarnation uid has sent after its setup, or 0. Both
	// fields are only used within peer.run.
	uid, afterSetup uint64
}

// differ reports whether the incarnation uid is known to have other types than this node.
func (t *peerTypes) differ(uid uint64) bool { return uid != 0 && t.differing.Load() == uid }

// compare compares the types of the incarnation who with those of this node, n. fingerprint is the
// one that who has just sent after its setup, or 0 if there is no news. compare returns true only
// the first time that it finds a difference.
func (t *peerTypes) compare(n *node, who proto.Identity, fingerprint uint64) bool {
	if fingerprint != 0 {
		t.uid, t.afterSetup = who.UID, fingerprint
	}
	own := n.setupTypes.Load()
	differ := who.Fingerprint != n.self.Fingerprint || own != 0 && t.uid == who.UID && t.afterSetup != own
	return differ && t.differing.Swap(who.UID) != who.UID
}
