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
//     the states of sagas are shown only with [Config.Journal], and distributed data only with
//     [Config.Values]. The log is shown as the program writes it.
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
//	GET    /dashboard/                     the dashboard
//	GET    /alive /ready /startup          200, or 500 with the reasons
//	GET    /metrics                        in the text format of Prometheus
//	GET    /cluster/members                members, leader, oldest, who can't reach whom
//	POST   /cluster/members                address=…: joins the cluster of that node
//	GET    /cluster/members/{address}      one member
//	DELETE /cluster/members/{address}      makes it leave
//	PUT    /cluster/members/{address}      operation=Leave or Down
//	PUT    /cluster                        operation=Prepare-for-full-shutdown, or Forget-zone with zone=…
//	GET    /cluster/domain-events          ?type=MemberUp…: what happens, as server-sent events
//	GET    /bootstrap/seed-nodes           members through which others can join
//	GET    /cluster/shards[/{type}]        types of entities; the shards of one, on this node
//	GET    /loglevel/{any}                 ?logger=…: the level of the log, for an actor or the node
//	PUT    /loglevel/{any}                 ?logger=…&level=…: changes it
//
// The rest has no counterpart in Akka Management:
//
//	GET    /api/v1/nodes                   figures and warnings of all nodes
//	GET    /api/v1/figures                 figures of this node
//	GET    /api/v1/events                  what has happened in the cluster
//	GET    /api/v1/actors                  the tree by pages, or ?sort=waiting…: the top
//	GET    /api/v1/actors/{path}           one actor, with its own view
//	PUT    /api/v1/actors/{path}           operation=Stop
//	PUT    /api/v1/asks/{path}             type=…&message={…}: sends an actor a message; its answer
//	GET    /api/v1/dead-letters            counts by reason, and the latest
//	GET    /api/v1/shards[/{type}]         figures of this node; which node hosts what
//	GET    /api/v1/remembered/{type}       whether the store of remembered entities is complete
//	PUT    /api/v1/remembered/{type}       operation=Rebuild: writes it again
//	GET    /api/v1/entities/{type}/{id}    where an entity is, and why
//	PUT    /api/v1/entities/{type}/{id}    the same for an entity; operation=Stop
//	GET    /api/v1/busiest                 the entities and shards that handle the most messages
//	GET    /api/v1/singletons              where each singleton runs, with its epoch
//	GET    /api/v1/ddata[/{name}[/{key}]]  distributed data; its keys with types and sizes; a value
//	PUT    /api/v1/shards/{type}           operation=Drain or Resume, for one node; Move, for one shard
//	GET    /api/v1/services                actors by the service that they offer
//	GET    /api/v1/topics                  subscribers of each topic
//	PUT    /api/v1/topics/{name}           type=…&message={…}: publishes a message
//	GET    /api/v1/persistence[/{id}]      persistence ids; the stored events of one
//	GET    /api/v1/leases                  leases that this node holds or waits for
//	GET    /api/v1/projections             offset and lag of all nodes' projections
//	PUT    /api/v1/projections/{name}      operation=Pause, Resume or Rewind
//	GET    /api/v1/feeds                   partitions and lag of all nodes' feeds
//	PUT    /api/v1/feeds/{name}            operation=Resume or Skip, for one partition
//	GET    /api/v1/sagas                   types of sagas, with the figures of all nodes
//	GET    /api/v1/sagas/{type}[/{id}]     ?status=…: a page of sagas; one saga with its events
//	PUT    /api/v1/sagas/{type}/{id}       operation=Retry, Skip, Cancel or Delete
//	GET    /api/v1/log[/live]              the latest lines of the log, or those from now on
//	GET    /api/v1/log-levels              all levels of the log
//	GET    /api/v1/associations            traffic with each other node
//	GET    /api/v1/health                  alive, ready and the findings of the doctor
//	GET    /api/v1/doctor                  present trouble, and settings that should be changed
//	GET    /api/v1/slow-turns              actors that took too long for a message, with stacks
//	GET    /api/v1/ask-cycles              actors that would have waited for each other
//	GET    /api/v1/runtime                 goroutines, memory, garbage collection, limits
//	GET    /api/v1/profiles/{kind}         a profile of the process: cpu, heap, trace…
//	GET    /api/v1/goroutines              the stacks of all goroutines
//	GET    /api/v1/metrics                 what is at /metrics, also of another node
//	GET    /api/v1/build                   versions
//	GET    /api/v1/diagnostics             all of this about all members, as an archive
//	GET    /api/v1/config                  the configuration in force
//	GET    /api/v1/openapi.yaml            all of this for tools
//
// To query another member instead of the local node, add ?node=… with the member's address.
//
// Command troupe in cmd/troupe makes these requests from the shell.
//
// Each resource has its own handler type, and the JSON bodies are in internal/adminapi.
package management

// Read config.go, server.go, handler.go and routes.go for the path of a request; http.go, form.go,
// router.go, guard.go, socket.go, stream.go, names.go and ring.go for what handlers share; peers.go,
// askmembers.go and responder.go for forwarding. Then the resources: health.go, liveness.go, findings.go,
// metric.go, metrics.go, metrics_http.go, exposition.go, members.go, events.go, history.go, nodes.go, shards.go,
// entitypaths.go, entities.go, busiest.go, remembered.go, singletons.go, ddata.go, projections.go, feeds.go,
// sagas.go, registrations.go, messages.go, journal.go, leases.go, log.go, livelog.go, loglevels.go,
// actors.go, askcycles.go, deadletters.go, associations.go, settings.go, slowturns.go, runtime.go,
// profiles.go, diagnostics.go, reports.go, openapi.go, dashboard.go. The dashboard itself begins in
// dashboard/app.js.
