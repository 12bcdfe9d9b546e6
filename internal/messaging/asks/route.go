package asks

import "github.com/troupe-go/troupe/internal/wire"

// Route describes where the request of an open ask was sent, relative to a node that is gone.
type Route struct {
	Location  Location
	Addressed bool // the ask was sent directly to an actor on that node
	Unmoved   bool // the request has left the asker's node, and no node has reported forwarding it
	AtNode    bool // the request was last sent or forwarded to that incarnation of the node
	AtAddress bool // the request was last sent or forwarded to the node's address, without naming an incarnation
}

// Fate says whether an open ask stays open or fails after another node is gone.
type Fate uint8

// The possible results of [Route.Fate].
const (
	StaysOpen   Fate = iota // an actor on another node may still answer
	Unreachable             // the ask fails, because the actor that it was sent to is gone
	Abandoned               // the ask fails, because its request was passed on to the node that is gone
)

// Fate decides whether the ask fails before its timeout, after the node has ended as described by end.
func (r Route) Fate(end wire.NodeEnd) Fate {
	// A request for any incarnation may still be queued here, and then reaches the next one.
	isThere := r.Location != Untracked && (r.AtNode || r.AtAddress && end.NothingWaits)
	switch {
	case r.Addressed && (isThere || r.Unmoved || !end.ReportsMoves):
		return Unreachable
	case isThere && end.ReportsMoves: // otherwise the node may have forwarded the request silently
		return Abandoned
	}
	return StaysOpen
}
