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

// table gives access to the reminders of one kind in a [Store].
//
// If the store is a *[SQL], table uses private methods that read less data than the Store interface
// would. A type that embeds SQL is used only through the interface, because it may override
// methods.
type table struct {
	kind      string
	store     Store
	calendars calendars
}

// item decodes the metadata of r for the scheduler. size is the length of the full payload, of
// which r may hold only a prefix.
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

// get returns the records with the keys a and b, which must belong to the same entity. A missing
// record is returned with an empty Revision.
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

// set stores r, and returns the time at which a worker next needs to process the reminder. If r
// replaces a reminder whose delivery has begun, that occurrence is first copied to its
// [replacedKey], so that it is still retried. fromNow indicates that r is a cron reminder without
// an explicit start time.
func (t *table) set(ctx context.Context, r Record, fromNow bool, now time.Time) (next time.Time, err error) {
	current, replaced, err := t.get(ctx, r.Key, replacedKey(r.Key))
	if err != nil {
		return next, err
	}
	begun := current.Revision != "" && t.item(current, 0).Begun(now)
	if current.Revision != "" && current.Every == r.Every && current.Type == r.Type && bytes.Equal(current.Payload, r.Payload) {
		// Entities often set the same reminder at each start. That must neither duplicate an
		// occurrence that was marked as begun ahead of its time, nor skip one that is overdue.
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
		if e, plain, err := unwrap(current); err == nil { // a damaged record is overwritten without a copy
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

// cancel removes a reminder, and any unconfirmed occurrence of the reminder that it replaced. That
// occurrence is removed first; otherwise the entity could receive a retry of it and set the
// reminder again.
func (t *table) cancel(ctx context.Context, key Key) error {
	for _, k := range []Key{replacedKey(key), key} {
		if _, err := t.store.Cancel(ctx, t.kind, k); err != nil {
			return err
		}
	}
	return nil
}

// partialRecord is a record whose payload may be truncated. size is the length of the full payload.
type partialRecord struct {
	Record
	size int
}

// partials is like [Store.Next], but may return only a prefix of each payload, and may skip the
// reminders outside the period.
func (t *table) partials(ctx context.Context, in Slices, within core.Period, most int) ([]partialRecord, error) {
	if s, ok := t.store.(*SQL); ok {
		return s.partials(ctx, t.kind, in, within, most)
	}
	records, err := t.store.Next(ctx, t.kind, in, most)
	partials := make([]partialRecord, len(records))
	for i, r := range records {
		partials[i] = partialRecord{r, len(r.Payload)}
	}
	return partials, err
}

// next reads the earliest reminders in the given slices; as [table.partials] does. For
// each reminder that is due by horizon and has replaced another, it also looks up the replaced
// occurrence, which must be delivered first.
func (t *table) next(ctx context.Context, in Slices, within core.Period, most int, horizon time.Time) ([]core.Item, error) {
	partials, err := t.partials(ctx, in, within, most)
	if err != nil {
		return nil, err
	}
	items := make([]core.Item, len(partials))
	for n, h := range partials {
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

// whole reads the current records of deliveries, with their full payloads. After an error, it
// returns the records read so far.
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
