// Package framing sends and receives length-prefixed frames over a connection of package transport.
// The client and the gateway each use a [Conn] for their end of a connection.
//
// A Conn delivers frames to its [Handler] one at a time and in order. It calls Handler.Closed
// exactly once, even if the connection was never established. Sending never blocks. The frame size
// limit bounds the memory that a peer can make a Conn allocate, and nothing is allocated for bytes
// that haven't arrived.
package framing
