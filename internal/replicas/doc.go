// Package replicas connects sharding with package persistence/replicated, which can't import each
// other.
//
// A sharded replica runs only while it receives messages, so something else has to start it if it
// has events that another replica lacks. Package replicated does that, and needs three things from
// sharding: the type and id of a running entity ([Locate]), a call when a node begins to host
// replicas ([Replica]), and the reachability of other zones ([Zone]).
package replicas
