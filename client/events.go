package client

import "github.com/troupe-go/troupe/codec"

// The reasons why a request isn't answered. Test for them with errors.Is.
var (
	// ErrDisconnected: the connection ended while the request was on its way. It may have
	// been handled or not.
	ErrDisconnected = codec.NewError("troupe.client.Disconnected", "the connection to the cluster ended before the answer came")
	// ErrBufferFull: too many messages wait for a connection. The request wasn't sent.
	ErrBufferFull = codec.NewError("troupe.client.BufferFull", "the client's buffer is full")
	// ErrClosed: the client was closed, or has given up.
	ErrClosed = codec.NewError("troupe.client.Closed", "the client is closed")
)

// The events of clients, for actor.Subscribe on the client's system.
type (
	// Connected is published when a gateway has let the client in.
	Connected struct{ Addr string }
	// Disconnected is published when the connection to a gateway has ended. The client is
	// already looking for another one.
	Disconnected struct {
		Addr string
		Err  error
	}
	// ContactsChanged is published when the cluster announces other gateways than before.
	// Contacts are all that the client knows.
	ContactsChanged struct{ Contacts []string }
	// Refused is published when the cluster doesn't let the client do something. A gateway
	// reports the first ones on each connection; the requests of asks fail with the same
	// reason.
	Refused struct{ Target, Reason string }
	// Closed is published when the client has ended. Err is nil if [Client.Close] was
	// called or the system stops.
	Closed struct{ Err error }
)
