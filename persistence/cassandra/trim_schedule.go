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
	// trimRow is the key of the row in the leases table that stores the progress of automatic
	// trimming. No lease name can begin with a dot, so releases without automatic trimming never
	// read the row.
	trimRow     = ".trim"
	readTrimCQL = `SELECT version, nanoseconds, fencing_token FROM @leases WHERE name = ?`
	// trimStallTimeouts is how long a trimming pass may make no progress before another process
	// takes it over, as a multiple of Config.Timeout.
	trimStallTimeouts = 6
)

// trimProgress is the stored checkpoint of the latest automatic trimming pass.
type trimProgress struct {
	version uint64
	began   time.Time
	// next is the journal time at which the trimming pass resumes, or tickets.TimeMax once the pass
	// is complete.
	next tickets.Time
}

var errTrimTakenOver = errors.New("another process continues the pass")

// trimSchedule runs one trimming pass in each period of Config.TrimEvery. Only the process that
// last updated the stored checkpoint does the work. This merely avoids duplicate effort; concurrent
// passes would be safe.
type trimSchedule struct {
	s     *Store
	every time.Duration
	// failure is the error of this process's last trimming pass. It is cleared when any process
	// makes progress.
	failure atomic.Pointer[error]

	// seen is the stored progress of the periodic clean-up ([Store.Trim]), as this process last
	// read or wrote it. The fields seen and changedAt need no lock, because only the goroutine in
	// trimSchedule.run uses them.
	seen trimProgress
	// changedAt is when this process last saw the stored progress of the periodic clean-up
	// ([Store.Trim]) change. It is used to detect a stalled clean-up.
	changedAt time.Time
}

// run periodically checks whether a trimming pass is due and performs it, until ctx is done.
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

// step runs the periodic clean-up (see [Store.Trim]) if it is due, or continues an unfinished
// clean-up whose stored progress has stopped advancing.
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

// pass makes this process responsible for the periodic clean-up (see [Store.Trim]), and runs it
// from the stored progress p. It saves the progress after each batch, so that a long clean-up
// finishes even if processes restart.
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
