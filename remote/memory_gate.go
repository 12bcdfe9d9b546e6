package remote

import (
	"time"

	"github.com/troupe-go/troupe/codec"
	shedding "github.com/troupe-go/troupe/internal/base/overload"
)

const (
	memoryEvery    = 250 * time.Millisecond // between two checks
	headroomLeast  = 10                     // percent of the limit; below it, new work is refused
	headroomEnough = 15                     // percent of the limit; from there on, it is accepted again
	refusalLeast   = time.Second            // a refusal lasts at least this long
	collectAfter   = 5 * time.Second        // a refusal that lasts this long starts a garbage collection
)

// memoryGate decides by the memory in use whether new work from other nodes is accepted.
// To avoid flapping, a refusal lasts at least a second, and until there is clearly enough
// memory again.
type memoryGate struct {
	max      int64 // bytes
	refusing bool
	since    time.Time
}

// step takes the bytes in use, and reports whether they change the decision.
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

// checkMemory checks the memory now, and schedules the next check. collected is when a
// garbage collection was last started.
func (n *node) checkMemory(a *memoryGate, collected time.Time) {
	now, memory := n.clock.Now(), n.sys.Memory()
	needed := memory.Live()
	n.overload.needed.Store(needed)
	if a.step(now, needed) {
		n.turned(a, needed)
		collected = now
	}
	if a.refusing && now.Sub(collected) >= collectAfter {
		// An idle process rarely collects garbage, which would count as memory in use for
		// minutes.
		collected = now
		n.sys.Executor().Go(memory.Collect)
	}
	n.after(memoryEvery, func() { n.checkMemory(a, collected) })
}

// turned publishes that this node has begun or ceased to refuse new work.
func (n *node) turned(a *memoryGate, needed int64) {
	n.overload.refusing.Store(a.refusing)
	if a.refusing {
		n.overload.begun.Add(1)
		n.log().Warn().Int64("needed", needed).Int64("max", a.max).Msg("memory is short: messages of other nodes are refused, but for control messages and answers")
	} else {
		n.log().Info().Int64("needed", needed).Int64("max", a.max).Msg("there is memory again: messages of other nodes are taken")
	}
	n.sys.Publish(Overloaded{Refusing: a.refusing, Needed: needed, Max: a.max})
}

// mayPassShortage reports whether a node that is short of memory decodes messages of a type.
func mayPassShortage(t *codec.Type) bool { return t.HighPriority() || shedding.IsPrivate(t.GoType()) }

// passesShortage reports whether such a node accepts a decoded message. It accepts the messages of Troupe's protocols,
// except for requests that begin new work, and work that frees memory.
func passesShortage(t *codec.Type, msg any, isAsk bool) bool {
	return t.HighPriority() || shedding.IsPaced(msg) || !isAsk && shedding.IsOwn(msg, false)
}
