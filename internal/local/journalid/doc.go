// Package journalid records which journal a node uses for each entity type, so that sharding can
// check that all hosts of the type use the same one.
package journalid
