// Package httpserver is an HTTP server that limits its load, and shuts down without losing a request.
//
// # Guarantees
//
//   - A [Gate] bounds the connections of a port. Connections without a request never keep a new connection out.
//   - A [Port] bounds open requests and streams. A request beyond a limit is refused before its handler runs.
//   - With [PortConfig].Now, requests that merely wait leave their places, and some connections, to requests of other routes.
//   - With [PortConfig].Callers, the requests that wait for one actor leave places and connections to all other requests. A
//     request with parallel asks counts once for each of their receivers.
//   - Probes are never refused, and an eighth of the connections stays free for probes and refusals.
package httpserver

// Reading order: limits.go, gate.go, port.go, waiting.go, receivers.go, server.go, adopted.go, conns.go, hijacked.go, listener.go;
// for single systems refuse_linux.go, refuse_other.go, rest_unix.go, rest_other.go, descriptors_unix.go, descriptors_other.go.
