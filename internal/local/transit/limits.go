package transit

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/budget"
	"github.com/troupe-go/troupe/internal/local/access"
)

// Max is how long a transfer may move if no budget is stated. It also limits a request whose answer follows a transfer.
const Max = 2 * time.Minute

func budgetOf(sys *actor.System) *budget.Budget { return access.System(sys).Budget }

// Limit returns an upper bound for the duration of a transfer that begins now.
func Limit(sys *actor.System) time.Duration {
	return max(Max, sys.Config().StopBudget, budgetOf(sys).UntilDeadline(sys.Clock().Now()))
}

// SetSilence records how long the failure detector lets a node be silent.
func SetSilence(sys *actor.System, d time.Duration) { budgetOf(sys).SetSilence(d) }

// Silence returns how long a phase has to wait for a silent node: as long as the failure detector does, and 0 without a
// cluster. If the phase has a configured timeout, half of that timeout remains for other work.
func Silence(sys *actor.System, phase actor.Phase) time.Duration {
	silence := budgetOf(sys).Silence()
	configured := sys.Config().Shutdown[phase].Timeout
	if configured > 0 {
		return min(silence, configured/2)
	}
	return silence
}

// Patience returns how long a task of a phase waits without progress, unless the task has a limit of its own.
func Patience(sys *actor.System, phase actor.Phase) time.Duration {
	return max(sys.PhaseTimeout(phase)/2, Silence(sys, phase))
}

// Remaining returns the time that the stop's budget leaves to the current phase, at most [Max].
func Remaining(sys *actor.System) time.Duration { return budgetOf(sys).Allow(sys.Clock().Now(), Max) }
