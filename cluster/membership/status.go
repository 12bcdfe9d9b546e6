package membership

import "fmt"

// Status is a stage in a member's lifecycle. Apart from Removed, later stages have larger values. A
// status never moves backwards: when two views of a member are merged, the later status wins.
type Status uint8

// The statuses, in the order of a member's life.
const (
	// Removed, the zero value, is the status of a node that hasn't joined or has been removed. A
	// removed node can't rejoin with the same UID.
	Removed Status = iota
	// Joining means that a member has admitted the node, but the leader hasn't made it Up yet.
	Joining
	// WeaklyUp means that a joining member may start to work, although it can't become Up while
	// other members are unreachable. It doesn't count for any quorum and hosts no singletons.
	WeaklyUp
	// Up is the status of a full member.
	Up
	// PreparingForShutdown replaces Up when a shutdown of the whole cluster has been announced.
	// Some members may not know of the shutdown yet.
	PreparingForShutdown
	// ReadyForShutdown is the status of a full member once every member knows that the whole
	// cluster is about to shut down. Shards and singletons no longer move.
	ReadyForShutdown
	// Leaving means that the member was asked to leave, but is still active.
	Leaving
	// Exiting means that a leaving member is handing over its remaining work before it stops.
	Exiting
	// Down means that the member was declared dead. It can only be removed afterwards.
	Down
)

// transitions lists every allowed change of status. A change to Removed takes the member
// out of the state and leaves a tombstone.
var transitions = map[Status][]Status{
	Joining:  {WeaklyUp, Up, Leaving, Down, Removed},
	WeaklyUp: {Up, Leaving, Down, Removed},
	Up:       {PreparingForShutdown, Leaving, Down, Removed},

	PreparingForShutdown: {ReadyForShutdown, Leaving, Down, Removed},
	ReadyForShutdown:     {Leaving, Down, Removed},

	Leaving: {Exiting, Down, Removed},
	Exiting: {Down, Removed},
	Down:    {Removed},
	Removed: {},
}

// IsUp reports whether s is the status of a full member that isn't leaving: Up, or waiting
// for the shutdown of the whole cluster.
func (s Status) IsUp() bool { return s >= Up && s <= ReadyForShutdown }

// Closing reports whether s belongs to a full member of a cluster that is about to shut
// down as a whole. No work moves to or from such a member.
func (s Status) Closing() bool { return s == PreparingForShutdown || s == ReadyForShutdown }

// CanBecome reports whether a member may go from s to next in one step. A merge of two
// views may skip steps, but follows the same transitions.
func (s Status) CanBecome(next Status) bool {
	for _, t := range transitions[s] {
		if t == next {
			return true
		}
	}
	return false
}

// String returns the name of s in lower case.
func (s Status) String() string {
	switch s {
	case Removed:
		return "removed"
	case Joining:
		return "joining"
	case WeaklyUp:
		return "weakly up"
	case Up:
		return "up"
	case PreparingForShutdown:
		return "preparing for shutdown"
	case ReadyForShutdown:
		return "ready for shutdown"
	case Leaving:
		return "leaving"
	case Exiting:
		return "exiting"
	case Down:
		return "down"
	}
	return fmt.Sprintf("status %d", uint8(s))
}
