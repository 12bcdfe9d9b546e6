package replicated

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/doubling"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/storage/appends"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// pageSize is how many entities a sweeper asks at once.
	pageSize = 500
	// roundPause is the average time between a sweeper's rounds.
	roundPause = 5 * time.Second
	// firstDelay is the age at which a new record is due. By then its entity has normally delivered
	// its events, and hasn't been passivated yet. A busy entity adds one record in this time.
	firstDelay = 20 * time.Second
	// maxDelay limits the delay of a record, which doubles with each failure to confirm.
	maxDelay = 10 * time.Minute
	// confirmTimeout is how long an entity has to start and to deliver its events.
	confirmTimeout = 15 * time.Second
	// adoptEvery is how often a node looks for the records of other nodes, even if no member was
	// removed. A paused node may add records after its removal.
	adoptEvery = 10 * time.Minute
)

// sweeper empties a backlog. It asks each listed entity to confirm that the other replica has its
// events, which starts the entity if necessary, and then deletes the record. It holds one page of
// records in memory, and does nothing while the other zone is unreachable.
//
// Every host has a sweeper for each backlog. It is responsible for the records that its node has
// added, and for all that existed when the node started or a member was removed. Two sweepers that
// handle the same record only repeat work.
//
// Rounds don't overlap, so the fields need no lock.
type sweeper struct {
	*backlog
	jitter    *rand.Rand
	queues    [retryQueue + 1]queueState
	removed   []gossip.Tombstone // the zone's former members at the last adoption
	adoptedAt time.Time          // when the sweeper last took responsibility for all records
}

// queueState is a sweeper's knowledge of one queue.
type queueState struct {
	grown bool   // whether until has to be read again
	until uint64 // sequence number of the last record for which the sweeper is responsible, or 0
	head  uint64 // sequence number of the oldest record in the previous round, or 0
}

func startSweeper(b *backlog) {
	(&sweeper{backlog: b, jitter: b.sys.Rand(b.name + "sweeps/" + strconv.FormatUint(b.sys.UID(), 10))}).schedule()
}

func (s *sweeper) schedule() {
	s.sys.Clock().AfterFunc(roundPause/2+time.Duration(s.jitter.Int64N(int64(roundPause))), func() {
		if !s.sys.Stopping() {
			s.sys.Executor().Go(s.round)
		}
	})
}

// round handles the due records of all queues for which the sweeper is responsible.
func (s *sweeper) round() {
	defer s.schedule()
	now, removed := s.sys.Clock().Now(), s.entities.Removed()
	adopts := s.adoptedAt.IsZero() || now.Sub(s.adoptedAt) >= adoptEvery || !slices.Equal(removed, s.removed)
	if adopts {
		s.adoptedAt, s.removed = now, removed
	}
	for queue, appended := range s.takeAppended() {
		q := &s.queues[queue]
		q.grown = q.grown || appended || adopts
		if err := s.sweep(queue); err != nil {
			level := s.sys.Log().Debug // the store's health reports an outage
			if errors.Is(err, persistence.ErrCorrupt) {
				level = s.sys.Log().Error
			}
			level().Str("id", s.queueID(queue)).Err(err).Msg("the backlog of replicated entities wasn't processed")
		}
	}
}

// sweep handles the due records of one queue, page by page.
func (s *sweeper) sweep(queue int) error {
	q := &s.queues[queue]
	if !q.grown && q.until == 0 || !s.mayWork() {
		q.head = 0
		return nil
	}
	if q.grown {
		err := appends.Call(s.sys, func(ctx context.Context) (err error) {
			q.until, err = s.journal.HighestSeq(ctx, s.queueID(queue))
			return err
		})
		q.grown = err != nil
		if err != nil {
			return err
		}
	}
	for q.until > 0 && s.mayWork() {
		head, err := s.read(queue, 1)
		switch {
		case err != nil:
			return err
		case len(head) == 0 || head[0].Seq > q.until:
			q.until, q.head = 0, 0
			return nil
		case head[0].Seq != q.head:
			// Another node may be working on the queue. If it isn't, the head is the same in the next round.
			q.head = head[0].Seq
			return nil
		case !isDue(head[0], s.sys.Clock().Now()):
			return nil
		}
		if err := s.sweepPage(queue); err != nil {
			return err
		}
	}
	return nil
}

func (s *sweeper) mayWork() bool { return !s.sys.Stopping() && s.reachable() }

// isDue reports whether the stored record e is old enough to be handled. A record far in the future
// is due too, so that a wrong clock can't block its queue.
func isDue(e persistence.Event, now time.Time) bool {
	r, _ := decodeRecord(e.Payload)
	return now.Sub(e.Time).Abs() >= doubling.Pause(firstDelay, maxDelay, int(min(r.failures, math.MaxInt32)))
}

// sweepPage asks the entities of the oldest due records for their confirmations, moves those that
// fail to the retry queue, and deletes the records.
func (s *sweeper) sweepPage(queue int) error {
	q := &s.queues[queue]
	page, err := s.read(queue, pageSize)
	now := s.sys.Clock().Now()
	if young := slices.IndexFunc(page, func(e persistence.Event) bool { return !isDue(e, now) }); young >= 0 {
		page = page[:young]
	}
	q.head = 0 // ends the sweep, unless the page is completed
	if err != nil || len(page) == 0 {
		return err
	}
	if failed := s.askForConfirmations(distinctRecords(page)); len(failed) > 0 {
		// If another node has handled the page meanwhile, a second copy would multiply the records.
		head, err := s.read(queue, 1)
		if err != nil || len(head) == 0 || head[0].Seq != page[0].Seq || !s.mayWork() {
			return err
		}
		if err := s.retryLater(failed); err != nil {
			return err
		}
	}
	last := page[len(page)-1].Seq
	q.head = last + 1
	return appends.Call(s.sys, func(ctx context.Context) error { return s.journal.DeleteTo(ctx, s.queueID(queue), actor.Epoch{}, last) })
}

// distinctRecords decodes the page, and keeps the first record of each entity.
func distinctRecords(page []persistence.Event) (records []record) {
	seen := make(map[string]bool, len(page))
	for _, e := range page {
		if r, err := decodeRecord(e.Payload); err == nil && !seen[r.entity] {
			seen[r.entity], records = true, append(records, r)
		}
	}
	return records
}

// askForConfirmations asks all entities at once, and returns the records of those that haven't
// confirmed.
func (s *sweeper) askForConfirmations(records []record) (failed []record) {
	answers := make([]struct {
		done      actor.Latch
		confirmed bool
	}, len(records))
	for i, r := range records {
		promise := s.sys.Promise(confirmTimeout, func(answer any, _ error) {
			_, answers[i].confirmed = answer.(Message)
			answers[i].done.Open()
		})
		if err := s.ask(r.entity, promise.PID()); err != nil {
			promise.Fail(err)
		}
	}
	for i, r := range records {
		if s.sys.Wait(context.Background(), &answers[i].done) != nil || !answers[i].confirmed {
			failed = append(failed, r)
		}
	}
	return failed
}

func (s *sweeper) ask(entity string, replyTo actor.PID) (err error) {
	defer contain.PanicAs(&err) // request calls Config.Message
	return s.entities.Ref(entity).Offer(s.request(), replyTo)
}

// retryLater appends the records to the retry queue, with one more failure each.
func (s *sweeper) retryLater(failed []record) error {
	s.sys.Log().Warn().Str("sharding", s.entities.Name).Str("replica", s.to).Int("entities", len(failed)).Str("first", failed[0].entity).
		Msg("another replica hasn't confirmed the events of some entities; they will be sent again")
	records := make([][]byte, len(failed))
	for i, r := range failed {
		records[i] = record{r.entity, r.failures + 1}.encode()
	}
	return appends.Call(s.sys, func(ctx context.Context) (err error) {
		for len(records) > 0 && (err == nil || errors.Is(err, persistence.ErrConflict) && ctx.Err() == nil) {
			records, _, err = s.append(ctx, retryQueue, 0, records)
		}
		return err
	})
}
