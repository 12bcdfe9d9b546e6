package remote

import (
	"time"

	"github.com/troupe-go/troupe/codec"
	shedding "github.com/troupe-go/troupe/internal/load/overload"
)

const (
	memoryEvery    = 250 * time.Millisecond // interval between checks of the memory in use
	headroomLeast  = 10                     // new work is refused below this percentage of free memory
	headroomEnough = 15                     // work is accepted again at this percentage of free memory
	refusalLeast   = time.Second            // minimum duration of a period in which work is refused
	collectAfter   = 5 * time.Second        // interval between forced GCs while work is refused
)

// memoryGate decides by the memory in use whether new work from other nodes is accepted.
// To avoid flapping, a refusal lasts at least a second, and until there is clearly enough
// memory again.
type memoryGate struct {
	max      int64 // memory limit in bytes
	refusing bool
	since    time.Time
}

// step updates a.refusing from needed, the live memory in bytes, and reports whether a.refusing has
// changed.
func (a *memoryGate) step(now time.Time, needed int64) (turned bool) {
	percent := int64(headroomLeast)
	if a.refusing {
		percent = headroomEnough
	}
	short := needed > a.max-a.max/100*percent
	if short == a.refusing || !short && now.Sub(a.since) < refusalLeast {
		return false
	}
	a.refusing, a.since = short, now
	return true
}

func (n *node) watchMemory() {
	limit := n.cfg.MemoryMax
	if limit == 0 {
		limit = n.sys.Memory().Limit()
	}
	if limit <= 0 {
		return
	}
	n.overload.max.Store(limit)
	n.checkMemory(&memoryGate{max: limit}, n.clock.Now())
}

// checkMemory measures the live memory, starts or stops refusing work from other nodes accordingly,
// and schedules the next check. While work is refused, it also forces periodic garbage collections;
// collected is the time from which the interval until the next one is measured.
func (n *node) checkMemory(a *memoryGate, collected time.Time) {
	now, memory := n.clock.Now(), n.sys.Memory()
	needed := memory.Live()
	n.overload.needed.Store(needed)
	if a.step(now, needed) {
		n.publishOverload(a, needed)
		collected = now
	}
	if a.refusing && now.Sub(collected) >= collectAfter {
		// An idle process rarely collects garbage, so memory that is no longer needed would count
		// as live for minutes.
		collected = now
		n.sys.Executor().Go(memory.Collect)
	}
	n.after(memoryEvery, func() { n.checkMemory(a, collected) })
}

// publishOverload applies, logs and publishes a decision to start or stop refusing new work.
func (n *node) publishOverload(a *memoryGate, needed int64) {
	n.overload.refusing.Store(a.refusing)
	if a.refusing {
		n.overload.begun.Add(1)
		n.log().Warn().Int64("needed", needed).Int64("max", a.max).Msg("memory is short: messages of other nodes are refused, except for control messages and answers")
	} else {
		n.log().Info().Int64("needed", needed).Int64("max", a.max).Msg("there is memory again: messages of other nodes are accepted")
	}
	n.sys.Publish(Overloaded{Refusing: a.refusing, Needed: needed, Max: a.max})
}

// mayPassShortage reports whether messages of type t are still decoded while this node is low on
// memory. passesShortage then decides about each decoded message.
func mayPassShortage(t *codec.Type) bool { return t.HighPriority() || shedding.IsPrivate(t.GoType()) }

// passesShortage reports whether the decoded msg is accepted even while this node is low on memory.
// These messages are accepted:
//
//   - messages of high-priority types;
//   - messages whose handling frees memory;
//   - messages of Troupe's own protocols, except requests that start new work.
func passesShortage(t *codec.Type, msg any, isAsk bool) bool {
	return t.HighPriority() || shedding.IsPaced(msg) || !isAsk && shedding.IsOwn(msg, false)
}
