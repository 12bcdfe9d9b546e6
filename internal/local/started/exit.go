package started

import "github.com/troupe-go/troupe/actor"

// ExitHold is registered by a component that must still be a member of the cluster for its task in
// [actor.PhaseClusterExitingDone]. The node asks for its removal when Over is open, which must be well
// before the end of the phase.
type ExitHold struct{ Over *actor.Latch }
