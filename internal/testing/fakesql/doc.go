// Package fakesql imitates how SQL servers answer the queries by which Troupe recognises their
// dialect, so that tests need neither a server nor its client library. The servers have no tables.
package fakesql
