// Package fitness says whether this node has ever been ready. Components give work to such nodes in
// preference to others, so a node that starts with a bad configuration takes no share of the requests.
//
// A node that has been ready stays proven. Readiness often fails on all nodes at once, for instance with
// their database, and moving work at that moment would only add to the fault.
package fitness

// Reading order: fitness.go, latch.go, need.go.
