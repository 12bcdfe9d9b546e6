// Package rawpeer is an independent implementation of Troupe's wire protocol. It follows
// docs/reference/wire.md and shares no code with package remote. Tests use it to connect to a node
// as an unauthorised or broken peer would. It also cross-checks the specification: if a node
// refuses a well-behaved rawpeer connection, there is a bug in that page, in this package or in the
// node.
package rawpeer
