package management

import (
	"net/http"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// dependencies holds the shared components from which the handlers of one management server are
// built. Each handler receives only the components that it uses.
type dependencies struct {
	cl        *cluster.Cluster
	sys       *actor.System
	cfg       Config
	peers     *peers
	slots     streamSlots
	doctor    doctorHandler
	metrics   *metricsHandler
	slowTurns *slowTurnLog

	// These buffers of recent events are nil if Config.Token is empty, because no client could read
	// them.
	deadLetters *deadLetterLog
	log         *logBuffer
	history     *eventHistory
	askCycles   *askCycleLog
}

const (
	get = http.MethodGet
	put = http.MethodPut
)

// clusterRoute returns a route that is always served by the node that receives the request.
func clusterRoute(path string, h handlers) route { return route{path: path, handlers: h} }

// nodeRoute returns a route whose requests can be forwarded to another node with ?node=….
func nodeRoute(path string, h handlers) route { return route{path: path, handlers: h, perNode: true} }

// messageRoute is like nodeRoute, but the request body may be a JSON message for an actor.
func messageRoute(path string, h handlers) route {
	return route{path: path, handlers: h, perNode: true, takesMessage: true}
}

// inRealTime returns serve, except that it refuses requests in the simulator. There, an endless
// stream would never return to the script, and a profile would measure the process of the test.
func (d *dependencies) inRealTime(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if sched.IsSimulated(d.sys) {
			writeError(w, r, http.StatusNotImplemented, "a simulated node serves no streams or profiles: read /api/v1/events or /api/v1/log instead")
			return
		}
		serve(w, r)
	}
}

func (d *dependencies) routes() routeTable {
	return slices.Concat(d.akkaRoutes(), d.applicationRoutes(), d.nodeRoutes())
}

// akkaRoutes returns the routes that are compatible with Akka Management.
func (d *dependencies) akkaRoutes() routeTable {
	members, shards, levels := membersHandler{d.cl}, shardsHandler{d.cl}, logLevelsHandler{d.sys, d.cfg.Writes}
	return routeTable{
		clusterRoute("/cluster", handlers{put: members.changeCluster}),
		nodeRoute("/cluster/members", handlers{get: members.list, http.MethodPost: members.join}),
		clusterRoute("/cluster/members/", handlers{get: members.get, http.MethodDelete: members.leave, put: members.change}),
		clusterRoute("/cluster/domain-events", handlers{get: d.inRealTime(eventsHandler{d.cl, d.slots}.domainEvents)}),
		clusterRoute("/cluster/shards", handlers{get: shards.entityTypes}),
		clusterRoute("/cluster/shards/", handlers{get: shards.localShards}),
		clusterRoute("/bootstrap/seed-nodes", handlers{get: members.seedNodes}),
		nodeRoute("/loglevel/", handlers{get: levels.get, put: levels.set}),
	}
}

// applicationRoutes returns the routes for the application's components and data, such as actors,
// entities, projections and stored events.
func (d *dependencies) applicationRoutes() routeTable {
	tree := &walker{tree: d.sys.Tree}
	actors, messages, shards := actorsHandler{d.sys, tree, d.peers}, messagesHandler{d.sys}, shardsHandler{d.cl}
	entities, details := entitiesHandler{d.cl, d.peers, messages}, newDetailsHandler(d.cl, d.peers, d.cfg.Journal)
	remembered, registrations := rememberedHandler{d.cl}, registrationsHandler{d.cl}
	data, journal, projections := dataHandler{d.sys, d.cfg.Values}, newJournalHandler(d.sys, d.cfg.Journal), projectionsHandler{d.cl, d.peers}
	sagas, feeds := sagasHandler{d.cl, d.peers, d.cfg.Journal != nil, make(chan struct{}, maxPartReads)}, feedsHandler{d.cl, d.peers}
	outboxes := outboxesHandler{d.cl, d.peers}
	return routeTable{
		{path: "/api/v1/actors", handlers: handlers{get: actors.list}, perNode: true, duration: walkDuration},
		nodeRoute(actorsPath, handlers{get: actors.inspect, put: actors.stop}),
		messageRoute("/api/v1/asks/", handlers{put: messages.askActor}),
		nodeRoute("/api/v1/shards", handlers{get: shards.regions}),
		nodeRoute("/api/v1/shards/", handlers{get: shards.allocation, put: shards.changeRegion}),
		{path: rememberedPath, handlers: handlers{get: remembered.verify, put: remembered.rebuild}, perNode: true, duration: verifyDuration},
		{path: entitiesPath, handlers: handlers{get: details.get, put: entities.change}, perNode: true, takesMessage: true, duration: entityDuration},
		{path: "/api/v1/busiest", handlers: handlers{get: (&busiestHandler{sys: d.sys, tree: tree}).list}, perNode: true, duration: busiestDuration},
		nodeRoute("/api/v1/singletons", handlers{get: singletonsHandler{d.sys}.list}),
		nodeRoute("/api/v1/ddata", handlers{get: data.list}),
		nodeRoute("/api/v1/ddata/", handlers{get: data.get}),
		nodeRoute("/api/v1/projections", handlers{get: projections.list}),
		nodeRoute("/api/v1/projections/", handlers{put: projections.change}),
		nodeRoute(feedsPath, handlers{get: feeds.list}),
		nodeRoute(feedsPath+"/", handlers{put: feeds.change}),
		nodeRoute(outboxesPath, handlers{get: outboxes.list}),
		nodeRoute(refusedPath, handlers{get: outboxes.refused}),
		{path: receiversPath, handlers: handlers{get: outboxes.messages, put: outboxes.change}, perNode: true, duration: attemptDuration},
		nodeRoute(sagasPath, handlers{get: sagas.types}),
		{path: sagasPath + "/", handlers: handlers{get: sagas.get, put: sagas.change}, perNode: true, duration: sagaDuration},
		nodeRoute("/api/v1/services", handlers{get: registrations.services}),
		nodeRoute("/api/v1/topics", handlers{get: registrations.topics}),
		messageRoute("/api/v1/topics/", handlers{put: messages.publish}),
		nodeRoute("/api/v1/persistence", handlers{get: journal.listIDs}),
		nodeRoute("/api/v1/persistence/", handlers{get: journal.listEvents}),
		nodeRoute("/api/v1/persistence-problems", handlers{get: journal.verify}),
		nodeRoute("/api/v1/leases", handlers{get: leasesHandler{d.sys}.list}),
	}
}

// nodeRoutes returns the routes for the state of nodes and their processes, such as health, logs
// and profiles.
func (d *dependencies) nodeRoutes() routeTable {
	nodes, profiles := nodesHandler{d.cl, d.peers, d.doctor}, profilesHandler{d.sys, make(chan struct{}, 1)}
	return routeTable{
		clusterRoute("/api/v1/nodes", handlers{get: nodes.list}),
		nodeRoute(serversPath, handlers{get: serversHandler{d.cl, d.peers, d.cfg}.list}),
		nodeRoute("/api/v1/figures", handlers{get: nodes.figures}),
		nodeRoute("/api/v1/events", handlers{get: d.history.list}),
		nodeRoute("/api/v1/dead-letters", handlers{get: deadLettersHandler{d.cl, d.deadLetters, d.history}.list}),
		clusterRoute("/api/v1/dead-letter-reasons", handlers{get: serveReasons}),
		nodeRoute("/api/v1/log", handlers{get: d.log.list}),
		clusterRoute("/api/v1/log/live", handlers{get: d.inRealTime(liveLogHandler{d.cl, d.peers, d.slots}.tail)}),
		nodeRoute("/api/v1/log-levels", handlers{get: logLevelsHandler{d.sys, d.cfg.Writes}.list}),
		nodeRoute("/api/v1/associations", handlers{get: associationsHandler{d.cl}.list}),
		nodeRoute("/api/v1/health", handlers{get: d.doctor.health}),
		nodeRoute("/api/v1/doctor", handlers{get: d.doctor.list}),
		nodeRoute("/api/v1/slow-turns", handlers{get: d.slowTurns.list}),
		nodeRoute("/api/v1/ask-cycles", handlers{get: d.askCycles.list}),
		nodeRoute("/api/v1/runtime", handlers{get: runtimeHandler{d.sys}.get}),
		{path: profilesPath, handlers: handlers{get: d.inRealTime(profiles.record)}, perNode: true, duration: profileDuration},
		nodeRoute("/api/v1/goroutines", handlers{get: serveGoroutines}),
		nodeRoute("/api/v1/metrics", handlers{get: d.metrics.scrape}),
		nodeRoute("/api/v1/build", handlers{get: serveBuild}),
		clusterRoute("/api/v1/diagnostics", handlers{get: diagnosticsHandler{d.cl, d.peers}.download}),
		nodeRoute("/api/v1/config", handlers{get: settingsHandler{d.cl, d.cfg}.get}),
		clusterRoute("/api/v1/openapi.yaml", handlers{get: serveOpenAPI}),
	}
}
