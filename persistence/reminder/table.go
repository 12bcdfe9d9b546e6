package reminder

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// table has the reminders of one kind in a [Store].
//
// It reads less from a [SQL] than the interface allows. A type that embeds a SQL is used only through
// the interface, because it may have replaced methods.
type table struct {
	kind      string
	store     Store
	calendars calendars
}

// item interprets a record whose whole payload has size bytes.
func (t *table) item(r Record, size int) core.Item {
	i := core.Item{Record: r, Reminder: r.Key, Size: size}
	e, _, err := unwrap(r)
	if e.replaced != "" {
		i.Reminder.Name = e.replaced
	}
	if e.cron != "" {
		var c calendar
		if c, err = t.calendars.get(e.cron, e.zone); err == nil {
			i.Calendar = c.next
		}
	}
	i.Err = err
	return i
}

func (t *table) firstMatch(r Reminder) (time.Time, error) {
	c, err := t.calendars.get(r.Cron, r.Zone)
	if err != nil {
		return time.Time{}, fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
	}
	first := c.next(r.At.Add(-time.Nanosecond))
	if first.IsZero() || first.After(core.Latest()) {
		return time.Time{}, fmt.Errorf("%w: Cron %q matches no date from %v on; for the last day of a month, write L",
			persistence.ErrInvalid, r.Cron, r.At.Format(time.DateOnly))
	}
	return first, nil
}

// get returns the records under two keys of one entity. The Revision is empty if there is none.
func (t *table) get(ctx context.Context, a, b Key) (first, second Record, err error) {
	var found []Record
	if s, ok := t.store.(*SQL); ok {
		found, err = s.get(ctx, t.kind, a, b.Name)
	} else {
		found, err = t.store.List(ctx, t.kind, a.Entity)
	}
	for _, r := range found {
		if r.Key == a {
			first = r
		}
		if r.Key == b {
			second = r
		}
	}
	return first, second, err
}

// set stores r, and returns when a worker has to look at it. If the delivery of the reminder that r
// replaces has begun, that occurrence is first copied to its [replacedKey]. fromNow says that
// r is a calendar reminder without a start.
func (t *table) set(ctx context.Context, r Record, fromNow bool, now time.Time) (next time.Time, err error) {
	current, replaced, err := t.get(ctx, r.Key, replacedKey(r.Key))
	if err != nil {
		return next, err
	}
	begun := current.Revision != "" && t.item(current, 0).Begun(now)
	if current.Revision != "" && current.Every == r.Every && current.Type == r.Type && bytes.Equal(current.Payload, r.Payload) {
		// Entities often set the same reminder at each start. That must neither double an occurrence
		// that was marked ahead of its time, nor skip one that is overdue.
		switch due := !current.Due.After(now); {
		case due && fromNow:
			return current.At, nil
		case due || !current.Due.Equal(r.Due):
		case begun:
			return current.At, nil
		default:
			// The write is repeated, because an earlier one may be visible but not durable. If a worker
			// delivers the occurrence before this write arrives, the repetition has the same ID.
			r.Revision = current.Revision
		}
	}
	if begun {
		if e, plain, err := unwrap(current); err == nil { // a damaged one is only replaced
			e.replaced, plain.Key = r.Name, replacedKey(r.Key)
			replaced = e.wrap(plain)
			if err := t.store.Set(ctx, t.kind, replaced); err != nil {
				return next, err
			}
		}
	}
	next = r.At
	if replaced.Revision != "" {
		r.Revision = strings.TrimSuffix(r.Revision, successorSuffix) + successorSuffix
		next = slices.MinFunc([]time.Time{r.At, replaced.At}, time.Time.Compare)
	}
	return next, t.store.Set(ctx, t.kind, r)
}

// cancel removes a reminder and the occurrence that it has replaced. The latter goes first, or its
// retry could set the reminder again.
func (t *table) cancel(ctx context.Context, key Key) error {
	for _, k := range []Key{replacedKey(key), key} {
		if _, err := t.store.Cancel(ctx, t.kind, k); err != nil {
			return err
		}
	}
	return nil
}

// head is a record that may have only the beginning of its payload, which has size bytes.
type head struct {
	Record
	size int
}

// heads is [Store.Next].
func (t *table) heads(ctx context.Context, in Slices, most int) ([]head, error) {
	if s, ok := t.store.(*SQL); ok {
		return s.heads(ctx, t.kind, in, most)
	}
	records, err := t.store.Next(ctx, t.kind, in, most)
	heads := make([]head, len(records))
	for i, r := range records {
		heads[i] = head{r, len(r.Payload)}
	}
	return heads, err
}

// next returns the first reminders by time. It looks for the predecessors of those up to horizon.
func (t *table) next(ctx context.Context, in Slices, most int, horizon time.Time) ([]core.Item, error) {
	heads, err := t.heads(ctx, in, most)
	if err != nil {
		return nil, err
	}
	items := make([]core.Item, len(heads))
	for n, h := range heads {
		i := t.item(h.Record, h.size)
		switch {
		case !strings.HasSuffix(i.Revision, successorSuffix) || i.Key != i.Reminder || i.Begun(horizon):
		case i.At.After(horizon):
			i.Unchecked = true
		default:
			predecessor, _, err := t.get(ctx, replacedKey(i.Key), replacedKey(i.Key))
			if err != nil {
				return nil, err
			}
			i.Predecessor = predecessor.At
		}
		items[n] = i
	}
	return items, nil
}

// whole returns the records of deliveries as they are stored now, up to the first error.
func (t *table) whole(ctx context.Context, deliveries []core.Delivery) (records []Record, err error) {
	for _, d := range deliveries {
		r, _, err := t.get(ctx, d.Key, d.Key)
		if err != nil {
			return records, err
		}
		records = append(records, r)
	}
	return records, nil
}
