package core

import "time"

const (
	// entitiesPerBatch is about how many entities of a populous region stop at the same time.
	entitiesPerBatch = 8192
	// timePerEntity is the schedule of small batches. It is a few times the processor time of an entity's stop.
	timePerEntity = 20 * time.Microsecond
	// scheduleSlack is how far small batches may fall behind their schedule, as during a garbage collection.
	scheduleSlack = 500 * time.Millisecond
)

// evacuation sizes the batches in which a region gives up all its shards. The messages of a batch wait until its entities have
// stopped, so a populous region hands off few shards at a time. That costs little while the stops only need processors. If they
// wait for work, a store or the network, the batches fall behind their schedule, and the remaining batches have the usual size.
type evacuation struct {
	reason   Reason
	began    time.Time
	shards   int           // at the beginning
	batch    int           // shards at a time; 0: as usual
	perShard time.Duration // in the schedule
}

// newEvacuation plans an evacuation whose schedule is no longer than within. entities is 0 unless the region is populous.
func newEvacuation(now time.Time, shards int, entities uint32, within time.Duration) evacuation {
	e := evacuation{began: now, shards: shards}
	if shards > 0 && entities > 0 {
		e.batch = max(1, int(entitiesPerBatch*int64(shards)/int64(entities)))
		e.perShard = min(time.Duration(entities)*timePerEntity, within) / time.Duration(shards)
	}
	return e
}

// limit returns how many shards may be in hand-offs, given how many the region still has.
func (e *evacuation) limit(now time.Time, remaining, usual int) int {
	if now.Sub(e.began) > time.Duration(e.shards-remaining)*e.perShard+scheduleSlack {
		e.batch = 0
	}
	if e.batch == 0 {
		return usual
	}
	return min(e.batch, usual)
}
