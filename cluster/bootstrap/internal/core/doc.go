// Package core decides whether a node should join an existing cluster, form a new one, or wait. It
// is a state machine without a clock, locks or I/O; package bootstrap carries out its decisions.
//
// # Why there is only one cluster
//
// Lookups may return different contact points on different nodes. Each node therefore announces its
// own contact point in its probes, and lists the contact points that it knows in its answers. A
// node forms a cluster only if it has known the same contact points for the stable margin, all of
// them have answered recently, none is in a cluster, and none of their nodes has a lower address.
//
// Suppose that two nodes, first A and then B, form clusters after each has found more than half of
// all nodes. Then there is a node C that both have probed. A has been probing C since the beginning
// of A's margin, so C knows A, and has reported A to B before B's last probe of C. B has then
// probed A too. Either A was already in its cluster at that time, or A has learnt of B. In both
// cases one of the two knew of a cluster or of a lower address, and would not have formed a
// cluster, which contradicts the assumption. The argument requires a margin of at least twice the
// maximum age of an answer.
//
// A node that replaces another starts without its knowledge. The members of a cluster with fewer
// than Config.Required members therefore keep probing their contact points, which makes them known
// to new nodes. They must find a new node, or be found by it, within the stable margin.
package core
