package projection

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// notices tracks conditions that cause no error but are reported to the operator: events held back
// by an open transaction, a competing instance, and events deleted before they were read.
type notices struct {
	// heldAt is the timestamp of the first committed event that can't be read until an earlier
	// transaction finishes.
	heldAt time.Time
	// heldSince is when the projection first noticed the event that an open transaction is holding
	// back.
	heldSince time.Time
	heldLong  bool

	rivalAt time.Time // when another instance last changed the stored progress
	// rivalAgain is set if another instance has changed the stored progress twice within noticeFor.
	rivalAgain  bool
	rivalLogged time.Time

	missedLogged time.Time
}

const (
	// maxHeld is how long an open transaction may hold back a committed event before Status.Trouble
	// reports it.
	maxHeld = 10 * time.Second
	// noticeFor is how long Status.Trouble reports a competing instance, and the minimum interval
	// between repetitions of a log message.
	noticeFor = time.Minute

	heldText  = "committed events wait for an earlier transaction that writes to the journal's events and hasn't ended; in PostgreSQL, find it in pg_stat_activity"
	rivalText = "another instance keeps changing the progress, and each gets only some of the events; run a projection once, and give each a name of its own"
)

func (n notices) trouble(now time.Time) string {
	switch {
	case n.rivalAgain && now.Sub(n.rivalAt) < noticeFor:
		return rivalText
	case n.heldLong:
		return heldText
	}
	return ""
}

// due rate-limits a log message that was last written at *logged. It reports whether the message
// may be written again, and if so sets *logged to now.
func due(logged *time.Time, now time.Time) bool {
	if !logged.IsZero() && now.Sub(*logged) < noticeFor {
		return false
	}
	*logged = now
	return true
}

// heldBack records at, the timestamp of the first committed event that an open transaction holds
// back, or zero if there is none. It logs a warning once the same event has waited for maxHeld.
func (p *projection) heldBack(ctx *actor.Context, at time.Time) {
	n := &p.notices
	switch {
	case at.IsZero() || !at.Equal(n.heldAt):
		n.heldAt, n.heldSince, n.heldLong = at, ctx.Now(), false
	case !n.heldLong && ctx.Now().Sub(n.heldSince) >= maxHeld:
		n.heldLong = true
		ctx.Log().Warn().Str("projection", p.cfg.Name).Msg(heldText)
	}
}

// noteConflict records and logs that another instance has changed the stored progress. A single
// conflict is normal when a part of a shared projection moves to another worker; repeated conflicts
// are logged as errors.
func (p *projection) noteConflict(ctx *actor.Context) {
	n, now := &p.notices, ctx.Now()
	n.rivalAt, n.rivalAgain = now, !n.rivalAt.IsZero() && now.Sub(n.rivalAt) < noticeFor
	switch {
	case !n.rivalAgain:
		ctx.Log().Warn().Str("projection", p.cfg.Name).Stringer("after", p.status.Offset).Msg("another instance with this name has changed the progress; continuing from there")
	case due(&n.rivalLogged, now):
		ctx.Log().Error().Str("projection", p.cfg.Name).Msg(rivalText)
	}
}

// missed adds the events in deleted, which were deleted before the projection had read them, to
// Status.Missed. It also logs a rate-limited warning.
func (p *projection) missed(ctx *actor.Context, deleted []scan.Event) {
	// Ignore Troupe's own records, which aren't application events. A courier's own projection
	// misses nothing, because deletions wait until the durable messages are delivered.
	deleted = slices.DeleteFunc(slices.Clone(deleted), func(e scan.Event) bool { return p.cfg.Filter.Tag == outbox.Tag || strings.HasPrefix(e.ID, "troupe.") })
	p.status.Missed += uint64(len(deleted))
	if len(deleted) > 0 && due(&p.notices.missedLogged, ctx.Now()) {
		e := deleted[0]
		text := fmt.Sprintf("events of %q up to %d were deleted before the projection had read them", e.ID, e.Seq)
		if p.cfg.Filter.Tag != "" { // the journal only knows that the events had some tag
			text += "; that is harmless if none had the projection's tag"
		}
		ctx.Log().Warn().Str("projection", p.cfg.Name).Str("id", e.ID).Uint64("event", e.Seq).Uint64("missed", p.status.Missed).Msg(text)
	}
}
