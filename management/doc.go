// Package management is a node's HTTP management server. It serves health probes, Prometheus
// metrics, the cluster's members and events, views of actors, dead letters and shards, and a web
// dashboard. Routes that exist in Akka Management have the same paths and bodies, so existing
// scripts keep working.
//
// # Guarantees
//
//   - Health and metrics need no credentials and change nothing. Everything else needs the token,
//     or a connection through [Config.Socket], and isn't served at all if no token is configured.
//     The bootstrap probes of nodes that look for their cluster have a separate token. The
//     dashboard's static files are public, because they say nothing about the node.
//   - The probes, the doctor, the metrics, the dashboard and the diagnostics show the same health; see
//     package management/doctor. All of them work on a node that isn't a member.
//   - A request that can't be read completely is refused and has no effect. The fields of a change
//     may come in the query, or as a form, a multipart form or a JSON object.
//   - Any node answers for the whole cluster, by querying the other nodes through remoting. A node
//     answers only members, and only if its own management server has a token.
//   - Nothing can be changed unless [Config.Writes] is set. A node also needs Writes to apply a
//     change that another node has forwarded. Every change is logged with the client or the node
//     that requested it.
//   - Cross-site requests are blocked: writes from other origins, and requests for a host that
//     isn't this node, are refused, and no other origin can read an answer.
//   - Secrets and the content of messages are never shown. An actor shows only what its Inspect
//     method returns, or what it replies to a client that may send it messages. Stored events and
//     the states of entities and sagas are shown only with [Config.Journal], and distributed data only with
//     [Config.Values]. The log is shown as the program writes it.
//   - The Inspect method of a state also applies to the stored versions of that state. Events that an
//     entity has deleted aren't shown, even while their erasure is postponed.
//   - Reading an entity sends it no message, so it starts no entity, claims no history and changes nothing.
//   - Log lines below a warning are collected only while a client is reading the log.
//   - Requests, answers and the number of event listeners are limited, and a client that doesn't
//     read delays no other client.
//
// # Duties
//
// The port belongs in a network that only operators can reach; elsewhere, use [Config.TLS].
//
// # Tour
//
// [Start] serves on a separate port; [Handler] is for programs that already have a server. If the
// cluster's Config has a Bootstrap without its own address, nodes find each other through this
// port, at the path /bootstrap/seed-nodes. Other nodes must then reach the port, and a [Handler]
// can't be mounted below another path.
//
// The file openapi.yaml, which is also served at /api/v1/openapi.yaml, describes every route. The
// dashboard is at /dashboard/, the probes at /alive, /ready and /startup, and the metrics at /metrics.
//
// To query another member instead of the local node, add ?node=… with the member's address.
//
// Command troupe in cmd/troupe makes these requests from the shell.
//
// Each resource has its own handler type, and the JSON bodies are in internal/ops/adminapi.
package management

// Read config.go, server.go, handler.go and routes.go for the path of a request; http.go, form.go,
// router.go, guard.go, socket.go, stream.go, names.go, isolated.go, ring.go and walker.go for what handlers share; peers.go,
// askmembers.go and responder.go for forwarding. Then the resources: health.go, liveness.go, findings.go,
// metric.go, metrics.go, metrics_loadshed.go, metrics_followers.go, metrics_http.go, metrics_stores.go, metrics_outboxes.go,
// exposition.go, members.go, events.go, history.go, nodes.go, shards.go,
// entitypaths.go, entities.go, entityquery.go, entitydetails.go, entitystored.go, erased.go, entityhost.go, rendering.go, layout.go,
// busiest.go, remembered.go, singletons.go, ddata.go, projections.go, feeds.go,
// outboxes.go, outboxes_change.go,
// sagas.go, registrations.go, messages.go, journal.go, leases.go, log.go, livelog.go, loglevels.go,
// actors.go, askcycles.go, deadletters.go, associations.go, settings.go, slowturns.go, runtime.go,
// profiles.go, diagnostics.go, reports.go, openapi.go, dashboard.go. The dashboard itself begins in
// dashboard/app.js.
