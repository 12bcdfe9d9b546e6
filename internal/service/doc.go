// Package service implements the parts from which package troupe assembles a node: its settings,
// databases, HTTP servers and components.
package service

// Design
//
// A clustered service needs a store, a cluster node, its components, an HTTP server and the
// management API. This package fills in the configs of the underlying packages so that they fit
// together. Package troupe creates the parts, and starts them in the right order.
//
// Every node has four parts, even in tests and in the simulator:
//
//   - Lifecycle has the node's context, its first failure, and the tasks of OnUp.
//   - Stores hands out the open stores, and checks the dialect of a SQL database.
//   - Components records the entity types, outboxes and projections that the setup function starts.
//   - Web has the HTTP servers and their limits.
//
// A node that runs as a process also uses Sources, which reads the settings, and Storage, which
// opens and closes the databases.
//
// Package troupe declares its own config types, so that users find their fields in its
// documentation. This package can't import it, and therefore repeats four of them: Backend,
// StoreSettings, HTTPSettings and ProjectionConfig. Package troupe converts between the two
// declarations, so the build fails if their fields differ.
//
// Three checks keep two clusters from sharing one store, and one cluster from using two. The store
// records its owner, and refuses nodes with a different owner. Nodes compare the ids of their
// journals when they join. And a storeWatcher stops the node if the journal's stamp shows that a
// newer cluster has written to it.
//
// Components needs no lock, because only the setup function changes it; Lifecycle.CheckCall rejects
// later calls. Lifecycle.failureMu guards the first failure, and Web.portMu guards the creation of
// the HTTP port, because both can happen on any goroutine.
//
// A package that mentions a troupe.Node compiles every generic type that the four parts reach through
// their fields and the signatures of their methods. So code that needs such a type is a function,
// like StartProjection, or belongs to a type that they don't reach, like StoredType.
//
// The tests use the API of package troupe, and are in internal/testing/service.
//
// Start reading with components.go, then storage.go and sources.go.
