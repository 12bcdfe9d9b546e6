// Package httpserver provides an HTTP server that limits its load, and shuts down without losing a
// request.
//
// Create a [Port], and pass each request through [Port.Serve]. Run the server with [Start], or wrap
// the program's own server with [Adopt], and stop it with [Server.Shutdown].
//
// # Guarantees
//
//   - A [Gate] limits the number of connections. Idle connections never keep a new connection out.
//   - A [Port] limits the number of open requests and streams. A request beyond a limit is refused
//     before its handler runs.
//   - With [PortConfig].Now, long-running requests stop counting towards the request limit, and
//     can't use up the connections that other routes need.
//   - With [PortConfig].Callers, the requests that wait for one actor can't use up the request
//     limit or the connections. A request with parallel asks counts once for each actor that it
//     asks.
//   - Health probes are never refused, and an eighth of the connections is reserved for answering
//     probes and refusing requests.
//   - [LimitUnsent] affects only the request that calls it, even if others share its connection.
package httpserver

// Design
//
// net/http accepts any number of connections and requests, so a flood can exhaust a node's memory
// and file descriptors. A single global limit isn't enough, because one slow entity or one route
// with long polls could use all of it.
//
// A Gate limits connections as they are accepted, and evicts idle ones. A Port limits requests.
// Each accepted request has a ticket, and is counted in exactly one of three ways. At first it
// holds a slot, of which there are Limits.Requests. After a second it may become "waiting", and
// release its slot. If it turns into a stream, it counts towards a separate limit. To isolate
// floods, the Port also counts requests by their path, by their kind (an approximation of the
// route; see Port.kindOf), and by the actor that they are asking.
//
// A Server adds the graceful shutdown. http.Server.Shutdown alone would lose the connections in the
// kernel's accept queue and the requests that are just being read, and it ignores WebSockets. The
// types listener, conns and hijacked cover these three cases.
//
// Gate.mu guards the gate and its gatedConns, and Port.mu guards the port and its tickets.
// Port.Stats holds both, and locks Port.mu first. No lock is held while a handler runs.
//
// Start reading with port.go, then gate.go and server.go.
