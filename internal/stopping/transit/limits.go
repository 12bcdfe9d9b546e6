package transit

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/stopping/shutdown"
)

// Max is how long a transfer that keeps making progress may take if no stop budget is configured.
// It is also the timeout of a request whose reply has to wait for a transfer.
const Max = 2 * time.Minute

// LastMessagesWithin is how long the members still accept the messages of a node that has left,
// before they quarantine its incarnation.
const LastMessagesWithin = 5 * time.Second

func budgetOf(sys *actor.System) *shutdown.Budget { return access.System(sys).Budget }

// Limit returns an upper bound for how long a stopping node waits for a transfer of messages to or
// from other nodes, if the transfer begins now.
func Limit(sys *actor.System) time.Duration {
	return max(Max, sys.Config().StopBudget, budgetOf(sys).UntilDeadline(sys.Clock().Now()))
}

// Overslept returns for how long a process hasn't run, given that it planned to sleep for planned
// and woke up after slept. A delay of up to planned is normal, and doesn't count.
func Overslept(slept, planned time.Duration) time.Duration { return max(0, slept-2*planned) }

// SetSilence records d, the time for which a node may be silent before the failure detector
// declares it unreachable.
func SetSilence(sys *actor.System, d time.Duration) { budgetOf(sys).SetSilence(d) }

// Silence returns how long a shutdown phase must wait for a node that doesn't respond: as long as
// the failure detector does, or 0 without a cluster. If phase has a configured timeout, the result
// is at most half of it, which leaves time for other work.
func Silence(sys *actor.System, phase actor.Phase) time.Duration {
	silence := budgetOf(sys).Silence()
	configured := sys.Config().Shutdown[phase].Timeout
	if configured > 0 {
		return min(silence, configured/2)
	}
	return silence
}

// DefaultStall returns the default time for which a task in the shutdown phase waits without seeing
// progress.
func DefaultStall(sys *actor.System, phase actor.Phase) time.Duration {
	return max(sys.PhaseTimeout(phase)/2, Silence(sys, phase))
}

// Remaining returns how much of the stop budget is left for the current shutdown phase, at most
// [Max].
func Remaining(sys *actor.System) time.Duration { return budgetOf(sys).Allow(sys.Clock().Now(), Max) }
