package reading

import (
	"runtime"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/readers/reading/internal/line"
)

// lines holds the lines that all entity types of a node share. Large states have their own line, so
// that their copies neither delay the followers of small states nor use all processors.
type lines struct {
	small, large *line.Line // nil in a simulation
	processors   int
}

// A line that stays busy leaves about half of the processors to other work. The line for small states
// does that with its gaps, so that a single change can use all processors. The other line has fewer
// turns, and needs gaps only because Go polls the network just every 10 ms unless a processor is idle.
const smallGap, largeGap = 2 * time.Millisecond, 100 * time.Microsecond

// linesOf returns the lines of sys. A simulation has no processors to protect, and must not depend
// on the machine's, so its followers don't wait in a line.
func linesOf(sys *actor.System) (*lines, error) {
	return actor.Extension(sys, func(sys *actor.System) (*lines, error) {
		if _, isSimulated := sys.Executor().(ending.Watcher); isSimulated {
			return &lines{processors: 1}, nil
		}
		processors := runtime.GOMAXPROCS(0)
		small, large := line.New(sys.Clock(), processors, smallGap), line.New(sys.Clock(), max(1, processors/2), largeGap)
		return &lines{small, large, processors}, nil
	})
}

// forCopyOf returns the line for a goroutine that is going to copy a state of the given size.
func (l *lines) forCopyOf(bytes int) *line.Line {
	if bytes > largeState {
		return l.large
	}
	return l.small
}

// A large state that keeps changing would keep the processors busy with copies that are outdated at
// once. So each copy of such a state is followed by a pause, in which changes accumulate. A small
// state is never delayed, and neither is a change that comes after the pause.
const (
	// pausePerWork is the length of a pause, as a multiple of the work before it.
	pausePerWork = 5
	// pauseMax limits how far the pauses let followers lag behind.
	pauseMax = 400 * time.Millisecond
	// The refreshes of all large states of a type use about one in processorsPerRefresh processors.
	processorsPerRefresh = 4
)

// isPaced reports whether the copies of v's state are followed by pauses. The caller must hold
// all.mu.
func (all *followers) isPaced(v *followedEntity) bool {
	return v.bytes > largeState && all.draining == nil
}

// pauseRefreshes holds back the refreshes of v, after one whose copy has taken the time took. The
// caller must hold all.mu.
func (all *followers) pauseRefreshes(v *followedEntity, took time.Duration) {
	if took <= 0 || !all.isPaced(v) {
		return
	}
	// The pauses of single entities don't limit many entities together, so each copy also extends a
	// pause that they have in common.
	clock := all.of.sys.Clock()
	now := clock.Now()
	common := min(max(all.pausedUntil.Sub(now), 0)+took*processorsPerRefresh/time.Duration(all.lines.processors), pauseMax)
	all.pausedUntil = now.Add(common)
	v.pause = clock.AfterFunc(min(max(pausePerWork*took, common), pauseMax), func() {
		all.mu.Lock()
		all.resumeRefreshes(v)
		all.unlockAndStart()
	})
}

// resumeRefreshes ends the pause of v, if there is one, and queues the refresh that it has held back.
// The caller must hold all.mu.
func (all *followers) resumeRefreshes(v *followedEntity) {
	if v.pause == nil {
		return
	}
	v.pause.Stop()
	v.pause = nil
	if v.err == nil && v.requested > v.served {
		all.enqueue(v)
	}
}
