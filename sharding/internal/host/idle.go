package host

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// Messages about passivation.
type (
	passivateMe struct{}
	checkIdle   struct{}
)

// Passivate asks the parent of the calling actor to passivate it.
func Passivate(ctx *actor.Context) {
	if !isShard(ctx.Parent()) {
		return
	}
	if m, ok := ctx.Value(lifecycle.MarkerKey{}).(lifecycle.Marker); ok {
		m.MarkDone()
	}
	_ = ctx.Parent().TellFrom(passivateMe{}, ctx.Self()) // not with Tell: it's no part of the message's trace
}

// isShard reports whether an actor is a shard: only those are children of a region.
func isShard(pid actor.PID) bool {
	below, ok := strings.CutPrefix(pid.Path(), RegionRoot)
	return ok && strings.Count(below, "/") == 1
}

// passivate stops an entity after it has finished the work that it has accepted. Later
// messages wait for its next incarnation.
func (sh *shard) passivate(id string) {
	sh.with(id, func(r *record) {
		if (r.state == active || r.state == starting) && !sh.stopping {
			sh.stop(id)
		}
	})
}

// passivateIdle passivates the entities that have had no message for two checks, and have no open
// stream.
func (sh *shard) passivateIdle(sys *actor.System) {
	streaming, _ := flow.OwnersOf(sys) // nil only if the system has ended
	sh.mu.Lock()
	var idle []string
	for r := range sh.records.all() {
		switch {
		case r.state != active:
		case r.used:
			r.used, r.idleChecks = false, 0
		default:
			r.idleChecks++
			if r.idleChecks < 2 {
				continue
			}
			if streaming.Has(r.pid) {
				r.idleChecks = 0
			} else {
				idle = append(idle, r.id)
			}
		}
	}
	sh.mu.Unlock()
	slices.Sort(idle)
	for _, id := range idle {
		sh.passivate(id)
	}
}
