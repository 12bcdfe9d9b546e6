package storekit

// StatsProvider is an optional interface of a store. A node exports the statistics of its store, and
// of the journals of its entity types, as the metrics troupe_store_*.
type StatsProvider interface {
	// StoreStats is called whenever metrics are collected, so it must not block.
	StoreStats() Stats
}

// Stats describes how one process uses its database. Totals count from the opening of the store.
// A store leaves the fields at zero that don't apply to it.
type Stats struct {
	// Database is the kind of database, such as "cassandra".
	Database string
	// Requests counts the finished requests to the database, each once however often it was sent.
	Requests uint64
	// RequestSeconds is the total duration of all finished database requests, including their
	// retries.
	RequestSeconds float64
	// Retries counts how often a request was sent again.
	Retries uint64
	// Failures counts the requests that failed for good, except those that their callers cancelled.
	Failures uint64
	// ConnectFailures counts the failed attempts to connect or to log in.
	ConnectFailures uint64
	// ServersUp is the number of servers in use. ServersDown is the number of servers that the store
	// can't reach, or avoids after a failure.
	ServersUp, ServersDown int
	// AppendsRunning is the number of appends in progress. AppendsWaiting is the number of appends
	// that the store's concurrency limit holds back.
	AppendsRunning, AppendsWaiting int
	// WritersTimedOut counts how often readers gave up waiting for the appends of an unresponsive
	// process.
	WritersTimedOut uint64
	// Trimmed counts the index entries of deleted events that were removed.
	Trimmed uint64
	// Trims counts the completed passes that remove the index entries of deleted events.
	// TrimFailures counts the automatic passes that failed.
	Trims, TrimFailures uint64
}
