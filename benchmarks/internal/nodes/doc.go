// Package nodes starts a PostgreSQL server and a Troupe cluster that uses it, for the duration of a
// benchmark.
package nodes
