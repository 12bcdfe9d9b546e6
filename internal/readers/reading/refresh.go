package reading

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
)

// maxReaders is how many entities a queue or a projector reads at the same time.
const maxReaders = 8

// readQueue holds the followed entities whose cached state waits to be refreshed. It is guarded by
// followers.mu.
type readQueue struct {
	due     list.List // each *followedEntity that waits for a refresh, at most once
	readers int       // number of goroutines that are serving the queue
}

// addReaders returns how many more goroutines the caller must start to read the queued entities,
// and counts them as running. A queue has at most maxReaders of them.
func (q *readQueue) addReaders() int {
	missing := min(q.due.Len(), maxReaders-q.readers)
	q.readers += missing
	return missing
}

// request schedules a full refresh of v, which also checks that the journal hasn't lost the last
// event of the cached state. The caller must hold all.mu.
func (all *followers) request(v *followedEntity) {
	all.poll(v)
	v.thorough = v.requested
}

// poll schedules a cheap refresh of v, which reads events only if the entity's sequence number has
// changed. It omits the check for lost events, because polls can be frequent, and for a durable
// state that check reads the whole state. The caller must hold all.mu.
func (all *followers) poll(v *followedEntity) {
	if v.requested == v.served { // otherwise a refresh is pending, and will repeat itself
		all.enqueue(v)
	}
	v.requested++
}

func (all *followers) enqueue(v *followedEntity) {
	if v.pause != nil {
		return // resumeRefreshes queues the refresh
	}
	q := &all.updates
	if v.served == 0 {
		q = &all.firstReads
	}
	element := q.due.PushBack(v)
	v.cancel = func() { q.due.Remove(element) }
}

// refresh holds the inputs and results of one read of a followed entity's state.
type refresh struct {
	request uint64        // number of the last refresh request made before the read
	isPoll  bool          // read only if the entity's sequence number has changed
	state   states.State  // the cached state, which a successful read replaces
	bytes   int           // the size of state in memory
	copying time.Duration // how long the copy of state has taken; 0 if there was none
	// isLost is set if the journal has lost the last event of the cached state, and has no later
	// state to continue with.
	isLost bool
}

// refreshDue reads the latest state of each entity in q and passes it to the followers, until q is
// empty.
func (all *followers) refreshDue(q *readQueue) {
	all.mu.Lock()
	for q.due.Len() > 0 {
		v := q.due.Remove(q.due.Front()).(*followedEntity)
		r := refresh{request: v.requested, isPoll: v.thorough <= v.served, state: v.latest, bytes: v.bytes}
		ctx, cancel := context.WithCancel(context.Background())
		v.cancel = cancel
		all.unlockAndStart() // the previous entity may have moved to the other queue
		err := all.read(ctx, v, &r)
		cancel()
		all.mu.Lock()
		v.cancel = nil
		if v.err == nil {
			all.publish(v, r, err)
		}
	}
	q.readers--
	all.unlockAndStart()
}

// read reads the latest state of the entity that v follows, and stores the result in r.
func (all *followers) read(ctx context.Context, v *followedEntity, r *refresh) (err error) {
	defer contain.PanicAs(&err) // Contradicts may call the program's encoders
	t, known := all.of, r.state
	if v.cursor == nil {
		if v.cursor, err = t.newCursor(v.id, t.cfg.Persistence.Snapshots); err != nil {
			return err
		}
	}
	if v.view == tailView {
		return readTail(ctx, v.cursor, r)
	}
	if r.isPoll {
		if highest, err := v.cursor.HighestSeq(ctx); err != nil || highest == known.Seq {
			return err
		}
	}
	state, err := v.cursor.Read(ctx, 0)
	if isUnchanged := known.Basis.Seq > 0 && state.Basis == known.Basis; err != nil || isUnchanged {
		return err
	}
	t.renewAfter(v.id, state)
	r.isLost = v.cursor.Contradicts(known)
	began := t.sys.Clock().Now()
	r.state, r.bytes = t.detach(state)
	r.copying = t.sys.Clock().Now().Sub(began)
	return nil
}

// readTail reads the newest events of an entity, and stores them in r as a state whose Value is a
// [states.Tail]. The state's Seq isn't a sequence number, but counts the changes of the tail. The
// followers are thus woken even if the journal has lost events, and each finds out whether it has
// yielded one of them.
func readTail(ctx context.Context, cursor states.Cursor, r *refresh) error {
	known, wasRead := r.state.Value.(states.Tail)
	if r.isPoll {
		if highest, err := cursor.HighestSeq(ctx); err != nil || highest == known.End().Seq {
			return err
		}
	}
	tail, err := cursor.ReadTail(ctx, known)
	if err != nil {
		return err
	}
	r.state.Value = tail // even without new events, because it may have dropped those of a burst
	if !wasRead || tail.End() != known.End() {
		r.state.Seq++
	}
	return nil
}

// publish stores the result of a read in v, and wakes its followers. If err is set, it schedules a
// retry or fails the followers. The caller must hold all.mu.
func (all *followers) publish(v *followedEntity, r refresh, err error) {
	clock := all.of.sys.Clock()
	all.stats.Reads++
	tooLong := v.outage.isTooLong(clock.Now(), err)
	if err != nil {
		all.stats.Failures++
		switch {
		case tooLong || errors.Is(err, errclass.ErrPermanent):
			all.end(v, err)
		case all.draining != nil: // waiting for the store would delay the node's stop
			all.end(v, errors.Join(all.draining, err))
		default:
			clock.AfterFunc(retryPause, func() { all.retry(v) })
		}
		return
	}
	if r.isLost {
		// The sequence numbers that a follower receives must increase, so the followers that have
		// seen the lost state can't be given the corrected one, and fail instead.
		all.stats.Losses++
		lost := fmt.Errorf("%w: the journal has lost event %d, as happens in a failover or a restore; follow the entity again",
			persistence.ErrOffsetAhead, v.latest.Seq)
		all.endFollowersFrom(v, r.state.Seq, errclass.Mark(lost, errclass.ErrPermanent))
		v.losses++
		for _, a := range v.audiences {
			a.rendering = rendering{}
		}
	}
	isNews := r.state.Seq > v.latest.Seq || v.served < v.joined || r.isLost
	v.latest, v.bytes, v.served = r.state, r.bytes, r.request
	for _, a := range v.audiences {
		all.updateRendering(v, a)
	}
	isLast := all.draining != nil && v.served >= v.lastRequest
	if isLast {
		v.lastRead.Open()
	}
	if isNews || isLast {
		all.wakeFollowers(v)
	}
	all.pauseRefreshes(v, r.copying)
	// A request that arrived during the read may concern a newer event, so read again.
	if v.requested > v.served {
		all.enqueue(v)
	}
}

func (all *followers) retry(v *followedEntity) {
	all.mu.Lock()
	if v.err == nil {
		all.enqueue(v)
	}
	all.unlockAndStart()
}
