package host

import (
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/flow"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// An idle entity is stopped between PassivateAfter and one and a half times that after its last message. With a check at every half of
// PassivateAfter, some entities are found at the last moment, which leaves no time for pacing. So a node with many entities also checks
// in the middle between those checks, and has a quarter of PassivateAfter for the stops.

// Messages about passivation.
type (
	passivateMe    struct{}
	checkIdle      struct{}
	checkIdleEarly struct{}
	// manyRun says that the node has come to run many entities.
	manyRun struct{}
)

// Passivate asks the parent of the calling actor to passivate it.
func Passivate(ctx *actor.Context) {
	if !isShard(ctx.Parent()) {
		return
	}
	access.Turn(ctx).Hosted().MarkDone()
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
		switch {
		case sh.mover != nil:
			sh.mover.step(r, sh.mover.now(), move.Force{})
		case (r.state == active || r.state == starting) && !sh.stopping:
			sh.stop(id)
		}
	})
}

func (sh *shard) checkIdle(ctx *actor.Context) {
	ctx.CancelKey(checkIdleEarly{})
	sh.earlyCheckAt = ctx.Now().Add(sh.settings.PassivateAfter / 4)
	sh.mu.Lock()
	sh.idle.checkRegularly()
	sh.mu.Unlock()
	if !sh.counters.hasMany() {
		sh.counters.manyAnnounced.Store(false)
	}
	sh.passivateIdle(ctx)
}

func (sh *shard) checkIdleEarly(ctx *actor.Context) {
	sh.mu.Lock()
	sh.idle.checkEarly()
	sh.mu.Unlock()
	sh.passivateIdle(ctx)
}

// passivateIdle passivates the entities that have had no message for PassivateAfter, and have neither an open stream nor work. If the sweep of an
// earlier check hasn't ended, those entities wait for the next check.
func (sh *shard) passivateIdle(ctx *actor.Context) {
	if sh.running == 0 || !sh.sweepsIdle.CompareAndSwap(false, true) {
		return
	}
	streaming, _ := flow.OwnersOf(ctx.System()) // nil only if the system has ended
	now, available := ctx.Now(), sh.settings.PassivateAfter/4
	sh.sweep(sweep{
		scanBy: now.Add(available / 8), stopBy: now.Add(available * 3 / 4), // the rest is for the stops of the last steps
		matches: func(r *record) bool {
			if sh.idle.isIdle(r.unusedFrom) && streaming.Has(r.pid) {
				r.unusedFrom = sh.idle.now
			}
			return sh.idle.isIdle(r.unusedFrom) && !sh.works(r, now)
		},
		stop:  func(r *record) { sh.stop(r.id) },
		ended: func() { sh.sweepsIdle.Store(false) },
	})
}

// planEarlyCheck plans a check before the next regular check, as soon as the node has many entities. The shard calls it after
// each of its messages.
func (sh *shard) planEarlyCheck(ctx *actor.Context) {
	if sh.earlyCheckAt.IsZero() || sh.running == 0 || !sh.counters.hasMany() {
		return
	}
	if sh.counters.manyAnnounced.CompareAndSwap(false, true) {
		// The other shards must plan their checks too, even if they receive no further message.
		sh.table.eachHosted(func(s *entitySet) {
			if !s.stopping {
				s.pid.Tell(manyRun{})
			}
		})
	}
	wait := sh.earlyCheckAt.Sub(ctx.Now())
	sh.earlyCheckAt = time.Time{}
	if wait <= 0 {
		return
	}
	sh.mu.Lock()
	sh.idle.planEarlyCheck()
	sh.mu.Unlock()
	ctx.AfterKey(checkIdleEarly{}, wait, checkIdleEarly{})
}
