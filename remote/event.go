package remote

import "time"

// Connected is published when this node learns which incarnation is at an address.
type Connected struct {
	Addr string
	UID  uint64
}

// TypesDiffer is published once, after [Connected], if the peer and this node have registered
// different message types. That is normal during a rolling upgrade, and for nodes with different
// tasks. Messages that can't be decoded are dropped, and logged once per type.
//
// The nodes compare the names and encodings of the types, but not their fields. The comparison
// covers the types that were registered when remoting started. Between two services of package
// troupe it also covers those from their setup functions.
type TypesDiffer struct {
	Addr string
	UID  uint64
}

// Gone is published once for each incarnation of a peer that has been replaced, has stopped, or has
// been declared dead. By then, Terminated has been sent to the local watchers of its actors.
type Gone struct {
	Addr   string
	UID    uint64
	Reason string
}

// DeclaredDead is published when a peer refuses a connection because it has declared this node's
// incarnation dead. This system must be restarted before it can communicate with that peer again.
type DeclaredDead struct {
	// By and UID are the address and the incarnation of the peer that has declared this node dead.
	By  string
	UID uint64
}

// ConnectionLost is published when a connection to a peer has broken, or was closed before all its
// messages were read. Messages that were still queued are sent on the next connection, and system
// messages are resent until they arrive.
type ConnectionLost struct {
	Addr string
	UID  uint64
	// Control is true if the lost connection was the one for control messages.
	Control bool
	// Lost is how many messages the other node has certainly not read. They
	// count as dropped for the reason [actor.DropConnectionLost].
	Lost uint64
	// InDoubt is how many messages the other node may or may not have read.
	InDoubt uint64
}

// Overloaded is published when this node starts to refuse new work from other nodes because it is
// low on memory, and again when it resumes accepting work; see Config.MemoryMax. It is published at
// most twice a second.
type Overloaded struct {
	// Refusing reports whether new work is refused from now on.
	Refusing bool
	// Needed is the live memory in bytes, which a garbage collection would not free. Max is the
	// memory limit in bytes.
	Needed, Max int64
}

// Throttled is published when a connection was closed because more than 100 messages a
// second on it could not be decoded. Messages of types that aren't registered here don't
// count: a newer release may send some.
type Throttled struct {
	Addr string
	UID  uint64
	// Control is true if the closed connection was the one for control messages.
	Control bool
	// For is how long the peer's incarnation is barred from reopening the connection. The time
	// starts at one second, and doubles with each repetition, up to a minute. It returns to one
	// second after a minute without throttling.
	For time.Duration
}

// Denied is published when a peer has attempted an operation that its class doesn't permit; see
// [Access]. This never happens between correctly configured nodes.
type Denied struct {
	Addr  string
	UID   uint64
	Class Class
	// What describes the denied operation. Path is the path of the target actor, as the peer sent
	// it.
	What, Path string
}

// KeysLoaded is published when the files of Config.Keys have changed and were loaded
// again.
type KeysLoaded struct {
	// Expires is the earliest expiry time in the chain of the certificate that is in use after the
	// reload.
	Expires time.Time
	// Ended is how many connections were closed because the other end's certificate is no
	// longer valid.
	Ended int
}

// ConnectionRotated is published when a connection that this node had dialed was replaced by a new
// one; see [Remote.RotateConnections].
type ConnectionRotated struct {
	Addr string
	// Control is true if the replaced connection was the one for control messages.
	Control bool
}
