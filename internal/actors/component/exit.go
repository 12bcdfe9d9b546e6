package component

import "github.com/troupe-go/troupe/actor"

// ExitHold delays a leaving node's removal from the cluster. A component registers one if its task
// in [actor.PhaseClusterExitingDone] requires the node to be a member still. The node asks for its
// removal once Over has opened, which must happen well before the end of that phase.
type ExitHold struct{ Over *actor.Latch }
