// Package transporttest is a conformance test suite for implementations of transport.Transport. It
// checks the rules that remoting relies on: bytes arrive in order, calls of a handler's methods
// don't overlap, and the close of each connection is reported exactly once.
//
// Call [Run] in a test of the transport:
//
//	transporttest.Run(t, func(t *testing.T) (dialer, listener transport.Transport, addr string) {
//		return &Mine{}, &Mine{}, "127.0.0.1:0"
//	})
package transporttest
