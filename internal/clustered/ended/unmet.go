package ended

import "github.com/troupe-go/troupe/cluster/membership"

// Unmet is published by remoting when system messages, such as watches, begin to wait for a first
// handshake with an incarnation. That incarnation may have been removed before this node joined its
// cluster. The wait always ends with the event remote.Connected or remote.Gone for the incarnation.
type Unmet struct {
	Node membership.Node
	// IsWatched reports whether a local actor or ask currently watches an actor on Node. It is safe
	// for concurrent use.
	IsWatched func() bool
}
