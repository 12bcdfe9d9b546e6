// Package nodes starts a Troupe cluster for the duration of a benchmark: on a PostgreSQL server of its
// own, or in virtual time.
package nodes
