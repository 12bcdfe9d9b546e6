// Package framing carries frames over a connection of package transport. Each end of a
// connection between a client and a gateway has a [Conn].
//
// A Conn hands over frames one at a time and in order, and calls Handler.Closed exactly
// once, also if there never was a connection. It never blocks. What a peer can make it
// allocate is limited by the size of a frame.
package framing
