package projection

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// notices are conditions that an operator should know of, although nothing fails.
type notices struct {
	heldAt    time.Time // the time of the event that waits behind the horizon
	heldSince time.Time // when the projection first saw that event
	heldLong  bool

	rivalAt     time.Time // when somebody else last changed the progress
	rivalAgain  bool      // and not for the first time within noticeFor
	rivalLogged time.Time

	missedLogged time.Time
}

const (
	// maxHeld is how long an event may wait behind the horizon before that counts as trouble.
	maxHeld = 10 * time.Second
	// noticeFor is how long a notice lasts, and the shortest time between two equal lines in the log.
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

// due reports whether a line may be logged again, and if so notes that it is.
func due(logged *time.Time, now time.Time) bool {
	if !logged.IsZero() && now.Sub(*logged) < noticeFor {
		return false
	}
	*logged = now
	return true
}

// heldBack records the time of the first event that waits behind the horizon; zero for none.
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

// noteConflict records that somebody else has changed the progress. Once is normal when a part moves.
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

// missed reports events that were deleted before the projection had read them.
func (p *projection) missed(ctx *actor.Context, deleted []scan.Event) {
	// A courier's own records are no events. A courier misses no message, because deletions wait for messages.
	deleted = slices.DeleteFunc(slices.Clone(deleted), func(e scan.Event) bool { return p.cfg.Filter.Tag == outbox.Tag || outbox.IsOwnID(e.ID) })
	p.status.Missed += uint64(len(deleted))
	if len(deleted) > 0 && due(&p.notices.missedLogged, ctx.Now()) {
		e := deleted[0]
		ctx.Log().Warn().Str("projection", p.cfg.Name).Str("id", e.ID).Uint64("event", e.Seq).Uint64("missed", p.status.Missed).
			Msg(fmt.Sprintf("events of %q up to %d were deleted before the projection had read them; if its target needs them, use HoldDeletions "+
				"of troupe.ProjectionConfig, or of package projection", e.ID, e.Seq))
	}
}
