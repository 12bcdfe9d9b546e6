package remoteaccess

import "github.com/troupe-go/troupe/actor"

// Handle holds the internal operations of a node's remoting. All are safe for concurrent use.
type Handle interface {
	// Probe dials addr to find out which incarnation is there, without waiting for the backoff after an
	// earlier attempt. remote.Connected is published if a new incarnation answers, and
	// remote.NotConnected if the attempt fails.
	Probe(addr string)

	// CheckConnection checks whether the connections to the node at addr still work. Call it when an
	// expected answer from the incarnation uid is missing, and repeat the call while the silence lasts.
	// It doesn't block, and does nothing unless uid is the known incarnation.
	//
	// The check pings the peer, and also dials a new connection. If the peer answers on the new
	// connection but not, within another half second, on the existing one, then a firewall has probably
	// dropped the connections or the host has moved. The broken connections are replaced, and
	// remote.ConnectionLost reports how many messages may be lost.
	CheckConnection(addr string, uid uint64)

	// PeerUID returns the uid of the incarnation known to be at addr, or 0.
	PeerUID(addr string) uint64
}

// Of returns the handle of the remoting of sys, even after it has closed. It must not be called
// before remote.Start has registered the handle. A call costs a map look-up.
func Of(sys *actor.System) Handle {
	h, _ := actor.Extension[Handle](sys, nil)
	return h
}
