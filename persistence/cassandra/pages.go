package cassandra

import (
	"context"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

const (
	writePageCQL = `UPDATE @pages USING TIMESTAMP ? SET tickets = ? WHERE bucket = ? AND time = ? AND log = ?`
	nextPagesCQL = `SELECT time, log, tickets FROM @pages WHERE bucket = ? AND (time, log) > (?, ?) LIMIT ?`
	readPageCQL  = `SELECT time, log, tickets FROM @pages WHERE bucket = ? AND time = ? AND log = ?`
	lastPageCQL  = `SELECT time, log, tickets FROM @pages WHERE bucket = ? AND time <= ? ORDER BY time DESC, log DESC LIMIT 1`
)

// A scan of one partition reads pagesFirst pages with its first query, and doubles that number up
// to maxPages, which is at most 4 MiB.
const pagesFirst, maxPages = 16, 128

// pages accesses the table that records the order of all appends. Each row is a [tickets.Page], a
// batch of append announcements.
type pages struct {
	db    *cql.Session
	index index
}

// write stores p, a batch of records that announce appends to the journal's readers. It first adds
// p's partition to the index of partitions, so that readers can find p.
func (t *pages) write(ctx context.Context, p tickets.Page) error {
	if err := t.index.add(ctx, bucketOf(p.Time, p.Log)); err != nil {
		return err
	}
	return t.put(ctx, p)
}

// put stores p, a batch of append announcements (tickets), without indexing its partition. The
// write's timestamp makes the version with the fewest tickets win, so a delayed write can't bring
// back tickets that Trim has removed.
func (t *pages) put(ctx context.Context, p tickets.Page) error {
	timestamp := int64(p.Time) + math.MaxInt16 - int64(len(p.Tickets))
	return t.db.Write(ctx, cql.New(writePageCQL, timestamp, p.Encode(), int64(bucketOf(p.Time, p.Log)), int64(p.Time), int32(p.Log)))
}

// scan calls visit for each stored page (a batch of append announcements) whose time is from or
// later, in offset order, until visit returns false.
func (t *pages) scan(ctx context.Context, from tickets.Time, visit func(tickets.Page) (bool, error)) error {
	return t.index.walk(ctx, from, forwards, func(minute []bucket) (bool, error) {
		all := make([]*bucketCursor, len(minute))
		for i, b := range minute {
			all[i] = &bucketCursor{bucket: b, after: tickets.Page{Time: from}, limit: pagesFirst}
		}
		if err := forEach(ctx, len(all), func(ctx context.Context, i int) error { return t.refill(ctx, all[i]) }); err != nil {
			return false, err
		}
		return t.merge(ctx, all, visit)
	})
}

// bucketCursor is a buffered read position in one partition of the pages table.
type bucketCursor struct {
	bucket bucket
	pages  []tickets.Page // pages that were read but not yet visited
	after  tickets.Page   // last page read, after which the next query starts
	limit  int            // row limit of the next query; 0 if no rows remain
}

func (t *pages) refill(ctx context.Context, l *bucketCursor) (err error) {
	l.pages, err = t.query(ctx, cql.New(nextPagesCQL, int64(l.bucket), int64(l.after.Time), int32(l.after.Log), l.limit))
	if len(l.pages) < l.limit {
		l.limit = 0
		return err
	}
	l.after, l.limit = l.pages[len(l.pages)-1], min(2*l.limit, maxPages)
	return err
}

func (t *pages) merge(ctx context.Context, all []*bucketCursor, visit func(tickets.Page) (bool, error)) (bool, error) {
	for {
		all = slices.DeleteFunc(all, func(l *bucketCursor) bool { return len(l.pages) == 0 })
		if len(all) == 0 {
			return true, nil
		}
		l := slices.MinFunc(all, func(a, b *bucketCursor) int { return a.pages[0].Compare(b.pages[0]) })
		more, err := visit(l.pages[0])
		l.pages = l.pages[1:]
		if more && err == nil && len(l.pages) == 0 && l.limit > 0 {
			err = t.refill(ctx, l)
		}
		if !more || err != nil {
			return false, err
		}
	}
}

// last returns the newest page (a batch of append announcements) whose time is at most upTo, and
// the offset of its last event. The offset is zero if there is no such page.
func (t *pages) last(ctx context.Context, upTo tickets.Time) (end persistence.Offset, last tickets.Page, err error) {
	err = t.index.walk(ctx, upTo, backwards, func(minute []bucket) (bool, error) {
		found := make([][]tickets.Page, len(minute))
		err := forEach(ctx, len(minute), func(ctx context.Context, i int) (err error) {
			found[i], err = t.query(ctx, cql.New(lastPageCQL, int64(minute[i]), int64(upTo)))
			return err
		})
		if all := slices.Concat(found...); len(all) > 0 {
			last = slices.MaxFunc(all, tickets.Page.Compare)
			end = last.End()
		}
		return end.IsZero(), err
	})
	return end, last, err
}

// ticketAt returns the ticket (the record that announces an append) that covers the event at the
// offset at, or the zero Ticket if there is none.
func (t *pages) ticketAt(ctx context.Context, at persistence.Offset) (tickets.Ticket, error) {
	when, log := tickets.PageOf(at)
	found, err := t.query(ctx, cql.New(readPageCQL, int64(bucketOf(when, log)), int64(when), int32(log)))
	for _, p := range found {
		for _, one := range p.Tickets {
			if !at.Before(one.At) && !one.OffsetOf(one.Last()).Before(at) {
				return one, nil
			}
		}
	}
	return tickets.Ticket{}, err
}

func (t *pages) query(ctx context.Context, st cql.Statement) (found []tickets.Page, err error) {
	var corrupt error
	err = t.db.Read(ctx, st, func(rows cql.Rows) {
		var at int64
		var log int32
		for stored := []byte(nil); corrupt == nil && rows.Scan(&at, &log, &stored); {
			var p tickets.Page
			p, corrupt = tickets.Decode(tickets.Time(at), tickets.Log(log), stored)
			found = append(found, p)
		}
	})
	if err == nil {
		err = corrupt
	}
	if err != nil {
		return nil, err
	}
	return found, nil
}

// maxQueries is the maximum number of queries that one call of forEach runs concurrently.
const maxQueries = 32

// forEach calls f for the numbers from 0 to count-1, concurrently, and returns the first error.
func forEach(ctx context.Context, count int, f func(ctx context.Context, i int) error) error {
	if count == 1 {
		return f(ctx, 0)
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxQueries)
	for i := range count {
		group.Go(func() error { return f(ctx, i) })
	}
	return group.Wait()
}
