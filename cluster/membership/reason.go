package membership

import "fmt"

// Reason indicates why a node is no longer in a cluster.
type Reason uint8

// The reasons for which a node's membership can end.
const (
	// Left means that the node has left the cluster on request.
	Left Reason = iota + 1
	// Downed means that the node was declared dead, by itself or by other members.
	Downed
	// Evicted means that the other members removed the node, and the node only found out
	// afterwards.
	Evicted
	// Incompatible means that the node's configuration or release conflicts with the cluster's.
	// [Ended].Detail describes the conflict.
	Incompatible
	// NotJoined means that the node couldn't join a cluster within Config.GiveUpAfter.
	// [Ended].Detail explains why.
	NotJoined
	// Failed means that the actor that runs the membership protocol has failed.
	Failed
	// Superseded means that the cluster has shut down in favour of another cluster of the same
	// name. [Ended].Detail explains why.
	Superseded
)

// String returns the reason in lower case.
func (r Reason) String() string {
	switch r {
	case Left:
		return "left"
	case Downed:
		return "downed"
	case Evicted:
		return "removed by the others"
	case Incompatible:
		return "incompatible with the cluster"
	case NotJoined:
		return "found no cluster"
	case Failed:
		return "failed"
	case Superseded:
		return "gave way to another cluster"
	}
	return fmt.Sprintf("reason %d", uint8(r))
}
