package permit

import (
	"container/list"
	"time"
)

// inspectedMax limits the holders and the waiting tickets that [Queue.Inspect] lists.
const inspectedMax = 100

// inspected is a ticket as operators see it. Since is the time of its arrival or its latest grant.
type inspected struct {
	Saga, Key string
	Since     time.Time
}

// Inspect implements actor.Inspector, so that operators can see who holds the permits. Without it,
// they would see an empty state, because a Queue has no exported fields.
func (q *Queue) Inspect() any {
	first := func(entries *list.List) (all []inspected) {
		for place := entries.Front(); place != nil && len(all) < inspectedMax; place = place.Next() {
			e := place.Value.(*entry)
			all = append(all, inspected{e.Type + "/" + e.ID, e.key.name, e.since.UTC()})
		}
		return all
	}
	return struct {
		InUse, Waiting         int
		Holders, OldestWaiting []inspected
	}{q.holders.Len(), q.waiting.Len(), first(&q.holders), first(&q.waiting)}
}
