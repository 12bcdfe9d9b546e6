package ddata

import "github.com/troupe-go/troupe/ddata/internal/core"

// Level is a consistency level: it specifies how many nodes, including this one, must answer a read
// or acknowledge a write. Only nodes of this node's zone count. The zero Level is [Local].
type Level struct {
	// Nodes is the number of nodes required. If Majority is set, it is the number required in
	// addition to the majority.
	Nodes int
	// Majority requires more than half of the nodes.
	Majority bool
	// All requires all nodes, so the operation fails if one is down.
	All bool
	// Min requires at least this many nodes, or all if there are fewer. With a Majority, it
	// makes a change safer while the cluster is small: of three nodes, a majority is only two.
	Min int
}

// The usual levels.
var (
	// Local requires only this node, so other nodes receive a change asynchronously, within
	// milliseconds. A read waits for other nodes only while this node is new; see [Key.Get].
	Local = Level{}
	// Majority requires more than half of the nodes.
	Majority = Level{Majority: true}
	// All requires all nodes.
	All = Level{All: true}
)

// String returns the level in words.
func (l Level) String() string { return core.Level(l).String() }
