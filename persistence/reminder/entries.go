package reminder

import (
	"context"

	"github.com/troupe-go/troupe/internal/local/reminderlist"
)

// entries lists an entity's reminders for operator tools. Unlike [Service.List], it doesn't decode
// values, reports the number of failed deliveries, and includes unconfirmed occurrences of
// reminders that have been replaced.
func (s *service) entries(ctx context.Context, entity string) ([]reminderlist.Entry, error) {
	if !storable(entity) {
		return nil, nil
	}
	records, err := s.records(ctx, entity)
	var all []reminderlist.Entry
	for _, r := range records {
		e, inner, _ := unwrap(r) // a damaged reminder is listed too; its deliveries report the damage
		all = append(all, reminderlist.Entry{
			Name: nameOf(r), Due: r.Due, Attempt: r.At, Failures: r.Tries, Every: r.Every, Cron: e.cron, Zone: e.zone, ValueType: inner.Type,
		})
	}
	return all, err
}
