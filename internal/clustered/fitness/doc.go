// Package fitness reports whether this node has been ready at least once. Components prefer such
// nodes when they assign work, so a node that starts with a bad configuration receives no share of
// the requests.
//
// A node keeps this status even if it later stops being ready. Readiness often fails on all nodes
// at once, for instance when their database fails, and moving work at that moment would only make
// things worse.
package fitness

// Design
//
// Latch polls the readiness checks in the background, from the moment when the node is Up until
// they first pass. A counter is incremented before and after each run, so it is odd while the
// checks are running. Need uses that counter to detect checks that wait for the very work that is
// being withheld from the node.
//
// Start reading with latch.go, then need.go.
