// Package roster keeps the hosts of a role from the oldest to the youngest, and the hosts that
// have gone recently.
//
// Deprecated: Use package singleton or sharding, or read the members from a membership.View.
package roster
