// Package management provides a node's HTTP management server. It serves health probes, Prometheus
// metrics, the cluster's members and events, views of actors, dead letters and shards, and a web
// dashboard. Routes that exist in Akka Management have the same paths and bodies, so existing
// scripts keep working.
//
// # Usage
//
// [Start] serves on a separate port; [Handler] is for programs that already have an HTTP server. If
// the cluster's Config has a Bootstrap without its own address, nodes discover each other through
// the management port, at the path /bootstrap/seed-nodes. Other nodes must then be able to reach
// that port, and a [Handler] can't be mounted below a path prefix.
//
// The file openapi.yaml, which is also served at /api/v1/openapi.yaml, describes every route. The
// dashboard is at /dashboard/, the probes at /alive, /ready and /startup, and the metrics at
// /metrics. To query another member instead of the local node, add ?node=… with the member's
// address. The troupe command (cmd/troupe) sends these requests from the shell.
//
// # Guarantees
//
//   - The health probes and the metrics need no credentials and change nothing. The other routes
//     require [Config.Token], a certificate listed in [Config.Certificates] or a connection through
//     [Config.Socket], and are disabled if no token is configured. Bootstrap requests from nodes
//     that are looking for their cluster use a separate token. The dashboard's static files are
//     public, because they contain no information about the node.
//   - The probes, the doctor, the metrics, the dashboard and the diagnostics archive report the
//     results of the same health checks; see package management/doctor. All of them also work on a
//     node that isn't a member.
//   - A request that can't be parsed completely is refused and has no effect. The parameters of a
//     write request may be sent in the query, or as a form, a multipart form or a JSON object.
//   - Any node can answer for the whole cluster, by querying the other nodes through remoting. A
//     node answers those queries only if they come from a member, and only if its own management
//     server has a token.
//   - Nothing can be changed unless [Config.Writes] is set. A node also needs Writes to apply a
//     change that another node has forwarded. Every change is logged with the client or the node
//     that requested it.
//   - Cross-site requests are blocked. The server refuses writes from other origins and requests
//     whose Host header doesn't name this node, and no other origin can read a response.
//   - Secrets and the content of messages are never shown. An actor reveals only the result of its
//     Inspect method, and its replies to a client that is allowed to send it messages. Stored
//     events and the states of entities and sagas are shown only if [Config.Journal] is set, and
//     the values of distributed data only if [Config.Values] is set. Log lines are shown without
//     redaction.
//   - A value with an Inspect method is replaced by the method's result, also if it is a part of a
//     state, an event or a message. The method also filters the stored versions of a state.
//     Events that an entity has deleted aren't shown, even if the journal hasn't erased them yet.
//   - Reading an entity sends it no message. It therefore doesn't start the entity, fence its
//     current owner or change any data.
//   - Log lines below the warning level are collected only while a client is reading the log.
//   - The sizes of requests and responses and the number of event listeners are limited. A client
//     that stops reading doesn't delay other clients.
//
// # Duties
//
// Expose the port only to a network that is restricted to operators, or else set [Config.TLS].
package management

// Design
//
// An operator can often reach only one node, and needs the server most when the cluster or the
// application is unhealthy. So any node must be able to answer for the others, and a stuck actor,
// store or peer must not make the server unusable.
//
// All requests enter through handler.ServeHTTP. It serves the public paths directly. For any other
// path, guard checks the credentials, routeTable finds the route, and readForm parses the
// parameters. Each resource has its own handler type, such as shardsHandler, and the JSON bodies
// are defined in internal/ops/adminapi.
//
// If a request for a per-node route has the parameter node, peers sends it over remoting to the
// responder actor of that node. The responder calls the route's handler with an in-memory response
// writer. Some handlers forward a request themselves, or merge the responses of all members with
// askMembers. They always set the parameter node first. A handler that sees this parameter doesn't
// forward the request again, which rules out forwarding loops.
//
// Recent dead letters, slow turns, ask cycles, cluster events and log lines are kept in ring
// buffers. These buffers and the responder are extensions of the actor system, so all management
// servers of a node share them. Each buffer has its own mutex; there is no package-wide lock. The
// code that causes an entry waits until it is recorded, so the diagnostics of a stopping node are
// complete. For that reason, no buffer stays locked while a response is written.
//
// Health checks, event replays, Inspect methods and JSON marshalers are application code, which may
// panic or block. The functions isolated and health.Call run such code on a separate goroutine and
// stop waiting when the context is done. The functions render and encodeState recover from panics
// and limit the size of the output.
//
// Handlers take their goroutines, waits and timeouts from package internal/sched, so that they also
// work in the simulator.
//
// Start reading with handler.go, then routes.go and peers.go. The dashboard's entry point is
// dashboard/app.js.
