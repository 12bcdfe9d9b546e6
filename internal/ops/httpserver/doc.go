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
//
// # Thresholds for busy routes and receivers
//
// The port treats requests as belonging to the same route if they have the same method, first path
// segment and number of segments, as GET /carts/1 and GET /carts/2 do.
//
// A request that has been open for a second, such as a long poll, stops counting towards the
// default request limit. Such long-running requests still use connections and memory, so the port
// refuses a route's new requests in two cases:
//
//   - The route has about seven long-running requests, or more, for each connection that is still
//     free.
//   - Less than a third of the memory is free, and the number of the route's long-running requests
//     has reached half of the request limit.
//
// To keep one overloaded entity from blocking a whole route, the port counts how many of each
// route's requests are waiting for each actor or entity. Once 32 requests wait for the same
// receiver, a further ask to it fails immediately with actor.ErrOverloaded in these cases:
//
//   - Less than an eighth of the request limit, or a sixth of the connections, is free, and the
//     receiver's requests already occupy more than remains free.
//   - Half of the memory is in use, and the number of requests that wait for the receiver has
//     reached the request limit.
//   - Two thirds of the memory are in use, and the number of requests that wait for the receiver
//     has reached a third of the request limit.
//
// Workers and the node's routers are exempt from this limit, because each of those represents a
// whole service. The limit per entity doesn't protect a route from several overloaded entities at
// once. Together, their waiting requests can reach the route's own limit, and the port then refuses
// that route's requests even for healthy entities. This normally takes many overloaded entities,
// but two are enough if memory is low.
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
