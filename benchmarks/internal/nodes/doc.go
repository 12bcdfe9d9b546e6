// Package nodes starts a PostgreSQL server and a cluster on that server, which end with a benchmark.
package nodes
