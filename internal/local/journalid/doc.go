// Package journalid tells sharding in which journal a node stores a type of entities, so that all hosts of the type use one journal.
package journalid
