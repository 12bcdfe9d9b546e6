package remote

import "time"

// Connected is published when this node learns which incarnation is at an address.
type Connected struct {
	Addr string
	UID  uint64
}

// TypesDiffer is published after Connected if that node had other message types in its registry than this
// one when remoting started. That is normal during a rolling upgrade, and for nodes with different tasks.
// Messages that can't be decoded are dropped, and logged the first time for each type.
type TypesDiffer struct {
	Addr string
	UID  uint64
}

// Gone is published once for each incarnation of another node that has ended: it was
// replaced, stopped, or declared dead. Watchers of its actors have got their Terminated.
type Gone struct {
	Addr   string
	UID    uint64
	Reason string
}

// DeclaredDead is published when another node refuses this one because it has declared
// this incarnation dead. Only a restart of this system helps.
type DeclaredDead struct {
	// By is the address of that node, UID its incarnation.
	By  string
	UID uint64
}

// ConnectionLost is published when a connection to another node broke, or ended with
// unread messages on it. Messages that had not been sent yet go out on the next
// connection, and system messages are repeated until they arrive.
type ConnectionLost struct {
	Addr string
	UID  uint64
	// Control is true for the connection for control messages.
	Control bool
	// Lost is how many messages the other node has certainly not read. They
	// count as dropped for the reason [actor.DropConnectionLost].
	Lost uint64
	// InDoubt is how many messages the other node may or may not have read.
	InDoubt uint64
}

// Overloaded is published when this node begins to refuse new work from other nodes
// because memory is short, and when it accepts it again; see Config.MemoryMax. It is
// published at most twice a second.
type Overloaded struct {
	// Refusing reports whether new work is refused from now on.
	Refusing bool
	// Needed is how many bytes in use a garbage collection would not free, Max is the
	// limit.
	Needed, Max int64
}

// Throttled is published when a connection was closed because more than 100 messages a
// second on it could not be decoded. Messages of types that aren't registered here don't
// count: a newer release may send some.
type Throttled struct {
	Addr string
	UID  uint64
	// Control is true for the connection for control messages.
	Control bool
	// For is how long that incarnation can't open this connection again: one second at
	// first, then twice as long each time, up to a minute. It is one second again
	// once a minute has passed since the last time.
	For time.Duration
}

// Denied is published when another node tried something that its class doesn't permit;
// see [Access]. It never happens if all nodes are configured well.
type Denied struct {
	Addr  string
	UID   uint64
	Class Class
	// What is what the node tried to do, and Path the actor that it tried it with, as
	// that node spelled it.
	What, Path string
}

// KeysLoaded is published when the files of Config.Keys have changed and were loaded
// again.
type KeysLoaded struct {
	// Expires is the earliest end in the chain of the certificate now in use.
	Expires time.Time
	// Ended is how many connections were closed because the other end's certificate is no
	// longer valid.
	Ended int
}

// ConnectionRotated is published when a connection that this node had dialed was replaced by a new one; see
// [Remote.RotateConnections].
type ConnectionRotated struct {
	Addr string
	// Control is true for the connection for control messages.
	Control bool
}
