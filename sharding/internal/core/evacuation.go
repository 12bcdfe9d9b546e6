package core

import "time"

const (
	// entitiesPerBatch is the approximate number of entities that stop concurrently when a region
	// with very many entities hands off all its shards.
	entitiesPerBatch = 8192
	// timePerEntity is the time allowed per entity when a region hands off its shards in small
	// batches. It is a few times the CPU time needed to stop an entity.
	timePerEntity = 20 * time.Microsecond
	// scheduleSlack is how far a hand-off in small batches may fall behind its schedule, for
	// example during a garbage collection, before it switches to normal batches.
	scheduleSlack = 500 * time.Millisecond
)

// evacuation chooses how many shards a region hands off at a time when it has to give up all of
// them. Messages for a batch of shards wait until the batch's entities have stopped. To keep that
// wait short, a region with very many entities starts with small batches.
//
// If stopping the entities is CPU-bound, small batches take little longer in total than large ones.
// If the entities wait for their work, a store or the network, the waits of successive batches add
// up. So evacuation keeps a schedule, and switches to the normal batch size when the hand-offs fall
// behind it. The schedule lasts at most twice HandOffTimeout. The normal size is also used if the stop
// budget is too short for the schedule plus one HandOffTimeout.
type evacuation struct {
	reason   Reason
	began    time.Time
	shards   int           // number of shards that the region had at the start
	batch    int           // shards per batch; 0 means the normal batch size
	perShard time.Duration // time that the schedule allows for handing off one shard
}

// newEvacuation plans the hand-off of a region with the given numbers of shards and entities, on a
// schedule that lasts at most within. If entities is 0, the normal batch size is used.
func newEvacuation(now time.Time, shards int, entities uint32, within time.Duration) evacuation {
	e := evacuation{began: now, shards: shards}
	if shards > 0 && entities > 0 {
		e.batch = max(1, int(entitiesPerBatch*int64(shards)/int64(entities)))
		e.perShard = min(time.Duration(entities)*timePerEntity, within) / time.Duration(shards)
	}
	return e
}

// limit returns how many shards may be handed off concurrently. remaining is the number of shards
// that the region still owns, and usual is the normal batch size, which applies once the evacuation
// is behind schedule.
func (e *evacuation) limit(now time.Time, remaining, usual int) int {
	if now.Sub(e.began) > time.Duration(e.shards-remaining)*e.perShard+scheduleSlack {
		e.batch = 0
	}
	if e.batch == 0 {
		return usual
	}
	return min(e.batch, usual)
}
