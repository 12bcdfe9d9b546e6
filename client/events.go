package client

import "github.com/troupe-go/troupe/codec"

// Errors with which a client's requests can fail. Test for them with errors.Is.
var (
	// ErrDisconnected indicates that the connection closed before the reply arrived. The request
	// may or may not have been processed.
	ErrDisconnected = codec.NewError("troupe.client.Disconnected", "the connection to the cluster ended before the answer came")
	// ErrBufferFull indicates that the request wasn't sent, because the client's send buffer was
	// full; see [Config.BufferMax].
	ErrBufferFull = codec.NewError("troupe.client.BufferFull", "the client's buffer is full")
	// ErrClosed indicates that the client was closed, or closed itself because it couldn't connect
	// within [Config.GiveUpAfter].
	ErrClosed = codec.NewError("troupe.client.Closed", "the client is closed")
)

// Events that a client publishes on its actor system's event stream. Receive them with
// [actor.Subscribe].
type (
	// Connected is published when the gateway at Addr has accepted the client's connection.
	Connected struct{ Addr string }
	// Disconnected is published when the client loses its connection to the gateway at Addr, or
	// that gateway starts to shut down. The client reconnects automatically.
	Disconnected struct {
		Addr string
		Err  error
	}
	// ContactsChanged is published when an announcement from the cluster changes the set of known
	// gateways. Contacts lists all gateway addresses that the client knows.
	ContactsChanged struct{ Contacts []string }
	// Refused is published when a gateway rejects the client's connection, or a tell, subscription
	// or watch. A gateway reports only the first ten refusals on each connection. A rejected ask
	// fails with the reason instead.
	Refused struct{ Target, Reason string }
	// Closed is published when the client has stopped. Err is nil if [Client.Close] was called or
	// the actor system is stopping; otherwise it explains why the client gave up connecting.
	Closed struct{ Err error }
)
