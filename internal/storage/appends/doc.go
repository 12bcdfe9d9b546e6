// Package appends collects the records that many actors of a node add to a list in a journal, and
// writes them in batches. While one append is in progress, later records wait for the next one, so a
// burst costs few appends and a single record waits for nothing.
package appends
