// Package lifecycle declares the hooks that let Troupe's own components, such as sharding, stop the
// actors that they manage without losing accepted work. The hooks aren't available to programs.
package lifecycle

// Design
//
// In this package, a host is the component that manages an actor, not a node. The component
// implements Host, which the runtime calls. Package actor implements the interfaces for the other
// direction: Hosted for use during the actor's turn, and Visitor and MailboxCapacity for use from other
// goroutines.
//
// To stop an actor, the host sends it a Drain, which waits for the actor's unfinished work. A Drain
// with Marker set leaves the moment of the stop to Host.MayFollow, which is how an entity lingers
// after its shard has moved. After the stop, Host.TakeUnhandled can forward the remaining messages,
// which would otherwise become dead letters.
//
// Start reading with lifecycle.go, then host.go and hosted.go.
