package host

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// A remembered or resumed entity starts by itself on each new host. If its start, or the work that it
// resumes, crashes the process, package crashloop delays the next such start. A message still starts the
// entity at once, so an entity that is blamed by mistake keeps answering.

const (
	// maxTrial keeps an entity that is always busy from being blamed for a much later crash.
	maxTrial = 30 * time.Second
	// timerTrial is the shortest trial after several crashes. It catches an entity that looks idle
	// because it resumes its work on a timer. After a single crash, it would blame too many entities.
	timerTrial = 5 * time.Second
)

// Messages of a shard to itself.
type (
	restoreDelayed struct {
		id       string
		deadline time.Time // when the entity gives up its work; zero if never, or unknown
	}
	restoreAnnounced struct{ trials []*trial }
	checkTrials      struct{} // also the key of its timer
)

// startOf describes the start of an entity for the protection against crash loops.
func (sh *shard) startOf(id string) crashloop.Item {
	kind := "remembered"
	if sh.settings.Resumes {
		kind = "backed-up"
	}
	name := "the start of " + kind + " entity " + sh.settings.Name + "/" + id
	return crashloop.Item{Source: name, Name: name}
}

// restoreGuarded starts entities now, after their announcement, or after their delay.
func (sh *shard) restoreGuarded(ctx *actor.Context, ids []string) {
	var allowed, delayed []string
	for _, id := range ids {
		if sh.guard.Active() && sh.guard.IsDelayed(sh.startOf(id)) {
			delayed = append(delayed, id)
		} else {
			allowed = append(allowed, id)
		}
	}
	sh.restoreAllowed(ctx, allowed)
	if len(delayed) > 0 {
		sh.readDeadlines(ctx, delayed)
	}
}

// readDeadlines reads the deadlines of entities whose start is delayed, and then begins their
// delays. Without the deadline, the delay could make a harmless saga fail.
func (sh *shard) readDeadlines(ctx *actor.Context, ids []string) {
	read := component.DeadlineReaderOf(ctx.System(), sh.settings.Name)
	actor.Go(ctx, func(c context.Context) (deadlines map[string]time.Time, err error) {
		deadlines = map[string]time.Time{}
		// Stop at the first error, because waiting for a failing store once for each entity could
		// take longer than the full delay, which the remaining entities get.
		for i := 0; read != nil && err == nil && i < len(ids); i++ {
			deadlines[ids[i]], err = read(c, ids[i])
		}
		return deadlines, nil
	}, func(deadlines map[string]time.Time, _ error) {
		for _, id := range ids {
			sh.restoreDelayed(ctx, restoreDelayed{id, deadlines[id]})
		}
	})
}

// restoreDelayed starts an entity if its delay is over, and otherwise waits for that.
func (sh *shard) restoreDelayed(ctx *actor.Context, m restoreDelayed) {
	if delay := sh.guard.CheckWithDeadline(sh.startOf(m.id), m.deadline); delay != nil {
		ctx.After(max(0, delay.Until.Sub(ctx.Now())), m)
		return
	}
	sh.restoreAllowed(ctx, []string{m.id})
}

// restoreAllowed starts entities that aren't delayed, now or after their announcement.
func (sh *shard) restoreAllowed(ctx *actor.Context, ids []string) {
	var trials []*trial
	for _, id := range ids {
		var attempt *crashloop.Attempt
		if sh.guard.Active() {
			attempt = sh.guard.Begin(sh.startOf(id), true)
		}
		if attempt == nil {
			sh.restoreNow(ctx, id)
			continue
		}
		trials = append(trials, &trial{id: id, attempt: attempt})
	}
	if len(trials) == 0 {
		return
	}
	// Attempts are announced in order, so the last one stands for all.
	self := ctx.Self()
	sh.trials = append(sh.trials, trials...)
	trials[len(trials)-1].attempt.Announced().Notify(func() {
		if !sh.ended.Load() {
			_ = self.Offer(overload.Notice{Msg: restoreAnnounced{trials}}, nil) // it fails only if the shard has stopped
		}
	})
}

// beginTrials starts a batch of at most size announced entities.
func (sh *shard) beginTrials(ctx *actor.Context, size int) {
	if len(sh.announced) == 0 {
		return
	}
	batch, several := sh.announced[:min(size, len(sh.announced))], sh.guard.SeveralCrashes()
	sh.announced = sh.announced[len(batch):]
	for _, t := range batch {
		t.begun, t.latest = true, ctx.Now().Add(maxTrial)
		if several || t.attempt.WasBlamed() {
			t.earliest = ctx.Now().Add(timerTrial)
		}
		sh.restoreNow(ctx, t.id)
	}
}

// isToRestore reports whether an entity still has to start without a message. It may have passivated
// itself since it was listed.
func (sh *shard) isToRestore(id string) bool {
	if sh.settings.Resumes {
		return sh.hasStateToResume(id)
	}
	return sh.remembered.stored[id]
}

// restoreNow starts an entity, unless it runs or has passivated itself meanwhile.
func (sh *shard) restoreNow(ctx *actor.Context, id string) {
	if !sh.isToRestore(id) {
		return
	}
	var r *record
	sh.with(func(s *entitySet) {
		switch {
		case s.records.get(id) != nil || s.isHeld(id):
		case s.handOff.IsClosed(): // if the hand-off is cancelled, nobody else starts the entity
			sh.unrestored = append(sh.unrestored, id)
		default:
			r = s.add(id)
			if sh.settings.Resumes {
				sh.admitResumed(s, r)
			}
		}
	})
	if r != nil {
		sh.noteRestored(r, ctx.Now())
		sh.start(ctx, r)
	}
}

// noteRestored adds an entity to the latest batch.
func (sh *shard) noteRestored(r *record, now time.Time) {
	if !sh.settings.Resumes {
		sh.restoring = sh.restoring[:0] // the last entity stands for the batch
	}
	sh.restoring, sh.restoredAt = append(sh.restoring, r), now
	sh.pace++ // so each batch doubles it
}

// endIdleTrials ends the trials of the entities that have become idle.
func (sh *shard) endIdleTrials(ctx *actor.Context) {
	now := ctx.Now()
	sh.trials = slices.DeleteFunc(sh.trials, func(t *trial) bool {
		if !t.begun || now.Before(t.earliest) || now.Before(t.latest) && sh.isBusy(t.id) {
			return false
		}
		t.attempt.End()
		return true
	})
	if len(sh.trials) == 0 {
		sh.endAllTrials()
		ctx.CancelKey(checkTrials{})
	}
}

// endAllTrials withdraws all announcements, and frees their memory.
func (sh *shard) endAllTrials() {
	for _, t := range sh.trials {
		t.attempt.End()
	}
	sh.trials, sh.announced = nil, nil
}

// isBusy reports whether an entity is starting, has messages, or has background work.
func (sh *shard) isBusy(id string) (busy bool) {
	sh.with(func(s *entitySet) {
		if r := s.records.get(id); r != nil {
			waiting, inTurn, _ := r.pid.Pending()
			busy = r.life.IsStarting() || r.recovering || waiting > 0 || inTurn || s.visitor.IsWorking(r.pid)
		}
	})
	return busy
}
