package reminder

import (
	"context"

	"github.com/troupe-go/troupe/internal/actors/component"
)

// entries lists an entity's reminders for operator tools. Unlike [Service.List], it doesn't decode
// values, reports the number of failed deliveries, and includes unconfirmed occurrences of
// reminders that have been replaced.
func (s *service) entries(ctx context.Context, entity string) ([]component.Reminder, error) {
	if !storable(entity) {
		return nil, nil
	}
	records, err := s.records(ctx, entity)
	var all []component.Reminder
	for _, r := range records {
		e, inner, _ := unwrap(r) // a damaged reminder is listed too; its deliveries report the damage
		all = append(all, component.Reminder{
			Name: nameOf(r), Due: r.Due, Attempt: r.At, Failures: r.Tries, Every: r.Every, Cron: e.cron, Zone: e.zone, ValueType: inner.Type,
		})
	}
	return all, err
}
