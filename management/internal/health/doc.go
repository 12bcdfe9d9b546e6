// Package health runs the health checks of a node and keeps their latest results.
//
// Package management registers the checks and serves them at the probe endpoints. Package doctor
// turns the same results into findings, which the metrics, the API and the dashboard show. This
// keeps the probes and the findings consistent.
package health

// Design
//
// Health checks are application code, and may be slow, panic or never return. A Probe therefore
// runs each check through Call with a timeout, lets concurrent callers share one run, and caches
// the result for callers that must not block. A Node combines the probes of all management servers
// in an actor system. Probe and Node each have a mutex, and neither is held while a check runs.
//
// Start reading with probe.go, then node.go.
