package cassandra

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

const (
	// trimRow names the row of the table of leases that holds the [trimProgress]. No lease's name can
	// begin with a dot, so releases without automatic trimming never read the row.
	trimRow     = ".trim"
	readTrimCQL = `SELECT version, nanoseconds, fencing_token FROM @leases WHERE name = ?`
	// trimStallTimeouts is the time without progress after which any process may continue a pass, in
	// units of Config.Timeout.
	trimStallTimeouts = 6
)

// trimProgress is the stored state of the latest pass over all pages.
type trimProgress struct {
	version uint64
	began   time.Time
	next    tickets.Time // where the pass continues; tickets.TimeMax once it is complete
}

var errTrimTakenOver = errors.New("another process continues the pass")

// trimSchedule runs one pass of trimming in each period of Config.TrimEvery. The process that last
// changed the stored progress does the work. That only saves effort: concurrent passes are safe.
type trimSchedule struct {
	s       *Store
	every   time.Duration
	failure atomic.Pointer[error] // why this process's last attempt failed; nil once any process makes progress

	// These fields belong to the goroutine of run.
	seen      trimProgress
	changedAt time.Time // when this process first saw that version
}

// run continues until ctx ends.
func (t *trimSchedule) run(ctx context.Context) {
	for pause(ctx, min(t.every/4, time.Minute)) {
		if t.s.Err() != nil { // the store reports an outage or a new owner by itself
			continue
		}
		if err := t.step(ctx, time.UnixMicro(int64(t.s.announcer.now()))); err != nil && ctx.Err() == nil {
			t.s.counters.trimFailures.Add(1)
		}
	}
}

// step begins a pass if one is due, or continues a pass that has stalled.
func (t *trimSchedule) step(ctx context.Context, now time.Time) error {
	var version, began, next int64
	found, err := t.s.db.Get(ctx, cql.New(readTrimCQL, trimRow), &version, &began, &next)
	if err != nil {
		return err
	}
	p := trimProgress{uint64(version), time.Unix(0, began), tickets.Time(next)}
	if p.version != t.seen.version {
		t.changedAt = now
	}
	t.observe(p)
	switch complete := p.next == tickets.TimeMax; {
	case !found || complete && p.began.Before(now.Truncate(t.every)):
		p.began, p.next = now, 0
	case complete || now.Sub(t.changedAt) < trimStallTimeouts*t.s.cfg.timeout():
		return nil
	}
	t.changedAt = now
	if err := t.pass(ctx, p); err != nil && !errors.Is(err, errTrimTakenOver) {
		t.failure.Store(&err)
		return err
	}
	return nil
}

func (t *trimSchedule) observe(p trimProgress) {
	if p.next != t.seen.next || !p.began.Equal(t.seen.began) {
		t.failure.Store(nil)
	}
	t.seen = p
}

// pass stores its position after each batch, so that restarts don't keep a long pass from finishing.
func (t *trimSchedule) pass(ctx context.Context, p trimProgress) error {
	table := newVersionedTable("leases", `nanoseconds = ?, fencing_token = ?`)
	save := func(next tickets.Time) error {
		swapped, err := t.s.swapRow(ctx, table, trimRow, p.version, p.version+1, p.began.UnixNano(), int64(next))
		switch {
		case err != nil && !errors.Is(err, persistence.ErrInDoubt):
			return err
		case !swapped: // contention can leave the swap in doubt; at worst the pass stalls and is continued
			return errTrimTakenOver
		}
		p.version, p.next = p.version+1, next
		t.observe(p)
		return nil
	}
	if err := save(p.next); err != nil {
		return err
	}
	return (&trimming{Store: t.s, save: save, keepTags: true}).run(ctx, p.next)
}

func (t *trimSchedule) diagnose() []persistence.Diagnosis {
	failure := t.failure.Load()
	if failure == nil {
		return nil
	}
	return []persistence.Diagnosis{{Code: "trim",
		Problem: "automatic trimming has failed, so the tickets of deleted events keep their space: " + (*failure).Error(),
		Advice:  "remove the cause of that error; the nodes then continue trimming by themselves"}}
}
