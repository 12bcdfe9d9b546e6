// Package sockets accepts network connections, and ends them gracefully when a node stops.
//
// [Accept] is the accept loop of remoting and of troupe.Node.ServeConns. [Drain] stops connections
// whose protocol the node doesn't know: those of ServeConns, and hijacked HTTP connections such as
// WebSockets. Both use the machine's clock, because the simulator has no sockets.
//
// # Guarantees
//
//   - Accept outlasts a lack of file descriptors, and doesn't spin while a listener fails.
//   - A Drain ends a connection's reads with os.ErrDeadlineExceeded, so io.EOF always comes from the
//     client. It leaves writes alone.
//   - A Drain cancels the handlers' contexts only after half of its time has passed since it ended
//     the last reads, so a request that has been read can finish.
package sockets

// Design
//
// net/http can stop between two requests, because it knows where a message ends. A Drain doesn't, and
// it can't wrap the connections either, because handlers rely on assertions such as conn.(*tls.Conn).
// It therefore asks the kernel whether a client is sending, and interrupts reads with deadlines. A
// handler can undo a deadline, so the Drain sets it repeatedly.
//
// The contexts end late, because a handler that merely waits for its context can't be told from one
// whose request is in progress. They still end before the cut-off, so that a handler that only writes
// can say goodbye.
//
// Start reading with drain.go.
