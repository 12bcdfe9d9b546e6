// Package transport provides the byte streams on which package remote runs: TCP and mutual TLS.
//
// [Transport] is the interface that remoting uses. [TCP] implements it for production, optionally
// with [TLS]. testkit/memnet implements it in memory, and testkit/simtest in simulated time. Check
// your own implementation with package transporttest.
//
// # Guarantees
//
//   - A [Conn] delivers bytes in order, independently in each direction, until it closes. Its
//     [Handler] is notified of the close and its reason exactly once.
//   - No method of a Conn blocks.
//   - The connections of [TCP] can be lifelines ([LifelineConn]), which a running process only ever
//     closes with a reset.
//   - With TLS, both ends are authenticated before the handler receives any data. Connections use
//     TLS 1.3 with certificates on both sides, trust only the configured authorities, and never
//     resume sessions.
//
// # Duties
//
//   - An implementation of Transport must not call the handler while it holds a lock that a method
//     of the connection acquires.
//   - Call [Keys.Reload] after the certificate files have changed, or set remote.Config.Keys to
//     have them reloaded automatically.
package transport

// # Design
//
// The interface is based on callbacks, so that remoting needs no goroutines for I/O and can run in
// the simulator. TCP adapts blocking sockets to it with two goroutines per connection: one reads
// and calls Handler.Data, and the other waits for Flush and writes the result of Handler.Outgoing.
// Whichever exits last calls Handler.Closed. On Linux without TLS, two shortcuts avoid waking a
// thread: FlushInline writes on the caller's goroutine, and a poller briefly busy-polls for input.
// The mutex tcpConn.writing keeps inline writes and the writing goroutine apart, and tcpConn.mu
// guards the closed state.
//
// TLS builds a new configuration for every handshake. Keys publishes the loaded files as an
// immutable snapshot, so a reload applies to the next handshake without blocking it.
//
// Start reading with transport.go, then conn.go and tls.go.
