package management

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
)

// ofStores adds the database metrics of each store that reports statistics.
func (m *metrics) ofStores(sys *actor.System) {
	var requests, seconds, retries, failures, connects, servers, appends, writers, trimmed, trims []Sample
	for _, s := range storehealth.CollectStats(sys) {
		add := func(to *[]Sample, value float64, labels ...string) {
			*to = append(*to, Sample{value, append([]string{"database", s.Database, "journal", s.Journal}, labels...)})
		}
		add(&requests, float64(s.Requests))
		add(&seconds, s.RequestSeconds)
		add(&retries, float64(s.Retries))
		add(&failures, float64(s.Failures))
		add(&connects, float64(s.ConnectFailures))
		add(&servers, float64(s.ServersUp), "state", "up")
		add(&servers, float64(s.ServersDown), "state", "down")
		add(&appends, float64(s.AppendsRunning), "state", "running")
		add(&appends, float64(s.AppendsWaiting), "state", "waiting")
		add(&writers, float64(s.WritersTimedOut))
		add(&trimmed, float64(s.Trimmed))
		add(&trims, float64(s.Trims), "result", "completed")
		add(&trims, float64(s.TrimFailures), "result", "failed")
	}
	m.counter("store_requests_total", "Finished requests of a store to its database.", requests...)
	m.counter("store_request_seconds_total", "Time spent on requests to the database, including retries.", seconds...)
	m.counter("store_retries_total", "Times that a request to the database was sent again.", retries...)
	m.counter("store_failures_total", "Requests to the database that failed and weren't retried further.", failures...)
	m.counter("store_connect_failures_total", "Failed attempts to connect or log in to a database server.", connects...)
	m.gauge("store_servers", "Database servers as this node sees them, by state: up or down.", servers...)
	m.gauge("store_appends", "Unfinished appends, by state: running, or waiting for the store's concurrency limit.", appends...)
	m.counter("store_writer_timeouts_total", "Times that this node's readers stopped waiting for a silent writing process.", writers...)
	m.counter("store_trimmed_total", "Index entries of deleted events that this node has removed.", trimmed...)
	m.counter("store_trims_total", "Passes of trimming on this node, by result: completed or failed.", trims...)
}
