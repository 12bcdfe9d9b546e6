package core

import "fmt"

// Level specifies how many nodes, including this one, must answer a read or acknowledge a write.
// The zero Level requires only this node.
type Level struct {
	// Nodes is the number of nodes required. 0 means only this node, unless Majority or All is set.
	Nodes int
	// Majority requires more than half of the nodes, plus Nodes, but never more than there
	// are.
	Majority bool
	// All requires all nodes.
	All bool
	// Min requires at least this many nodes, but never more than there are.
	Min int
}

// Local reports whether the level requires no node other than this one.
func (l Level) Local() bool { return !l.Majority && !l.All && l.Nodes <= 1 && l.Min <= 1 }

// Of returns how many of n nodes the level requires.
func (l Level) Of(n int) int {
	need := max(l.Nodes, 1)
	switch {
	case l.All:
		return n
	case l.Majority:
		need = min(n/2+1+l.Nodes, n)
	}
	return max(need, min(l.Min, n))
}

// String returns the level in words.
func (l Level) String() string {
	if l.Min > 1 && !l.All {
		least := l.Min
		l.Min = 0
		return fmt.Sprintf("%s, but at least %d nodes if there are as many", l.String(), least)
	}
	switch {
	case l.All:
		return "all nodes"
	case l.Majority && l.Nodes > 0:
		return fmt.Sprintf("a majority and %d more", l.Nodes)
	case l.Majority:
		return "a majority"
	case l.Local():
		return "this node"
	}
	return fmt.Sprintf("%d nodes", l.Nodes)
}
