package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// member is this node's part in the broker's consumer group, and implements [Sink]. It tracks the
// partitions that are assigned to this node, and commits their progress.
type member struct {
	*shared
	to   destination
	life *ending.Context // cancelled when the feed or its node has stopped

	mu          sync.Mutex
	assigned    map[Partition]*assignment
	stopping    bool
	spawned     int
	lastCommit  *actor.Latch // opens when the latest commit has ended
	sourceFault error
	commitFault error
}

// assignment holds the buffer and the actor of a partition while the partition is assigned to this
// node.
type assignment struct {
	*buffer
	pid actor.PID
	// draining is set once the partition accepts no new records, because it is revoked or the feed
	// is stopping. It is guarded by member.mu.
	draining bool
}

func newMember(s *shared, to destination) *member {
	m := &member{shared: s, to: to, life: ending.New(), assigned: map[Partition]*assignment{}, lastCommit: &actor.Latch{}}
	m.lastCommit.Open()
	return m
}

func (m *member) sealed() {}

func (m *member) System() *actor.System { return m.sys }

func (m *member) Assign(partitions ...Partition) {
	m.Lose(partitions...) // if the source assigns a partition again, it starts over
	for _, id := range partitions {
		if err := m.assign(id); err != nil && !errors.Is(err, actor.ErrStopped) {
			m.sys.Log().Error().Str("feed", m.name).Stringer("partition", id).Err(err).Msg("an assigned partition can't be read")
		}
	}
	if len(partitions) > 0 {
		m.sys.Log().Info().Str("feed", m.name).Str("partitions", fmt.Sprint(partitions)).Msg("partitions assigned")
	}
}

func (m *member) assign(id Partition) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopping {
		return actor.ErrStopped
	}
	b := &buffer{shared: m.shared, id: id}
	for {
		m.spawned++
		pid, err := access.Spawner(m.sys).Spawn(fmt.Sprintf("feed-%s-%d", m.name, m.spawned), func() actor.Actor { return &partition{buffer: b, to: m.to} },
			actor.Supervise{Decide: func(error) actor.Directive { return actor.Stop }}) // a restart would forget unconfirmed records
		if err == nil {
			m.assigned[id] = &assignment{buffer: b, pid: pid}
			m.partitions.Add(1)
		}
		// An earlier feed's actor that is still stopping may have the name.
		if !errors.Is(err, actor.ErrNameTaken) {
			return err
		}
	}
}

// active returns the assignment of the partition id, or nil if the partition isn't assigned or is
// being drained.
func (m *member) active(id Partition) *assignment {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a := m.assigned[id]; a != nil && !a.draining {
		return a
	}
	return nil
}

func (m *member) all() []*assignment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.assigned), func(a, b *assignment) int { return comparePartitions(a.id, b.id) })
}

func (m *member) find(partitions []Partition) (found []*assignment) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range partitions {
		if a := m.assigned[id]; a != nil {
			found = append(found, a)
		}
	}
	return found
}

func (m *member) Begin(p Partition, offset int64, isDefault bool) {
	if a := m.active(p); a != nil {
		a.post(a.pid, beginning{offset: offset, isDefault: isDefault})
	}
}

func (m *member) Deliver(f Fetch) {
	a := m.active(f.Partition)
	if a == nil {
		return
	}
	hasCapacity := a.fill(f)
	if len(f.Records) > 0 {
		a.post(a.pid, f)
	}
	if hasCapacity != nil {
		ctx, cancel := m.limit(m.life, capacityWait)
		defer cancel()
		_ = m.sys.Wait(ctx, hasCapacity) // pauseIfFull checks whether capacity was freed
		a.pauseIfFull()
	}
}

func (m *member) Revoke(partitions ...Partition) {
	if err := m.finish(m.life, m.find(partitions)); err != nil && m.life.Err() == nil {
		m.sys.Log().Warn().Str("feed", m.name).Err(err).Msg("the progress of revoked partitions isn't committed; their next owner reads some records again")
	}
}

// finish gives up the listed partitions gracefully: it waits up to DrainTimeout for their fetched
// records to be processed, commits, saves their histories, and then stops their actors.
func (m *member) finish(ctx context.Context, some []*assignment) error {
	if len(some) == 0 {
		return nil
	}
	for _, a := range some {
		m.mu.Lock()
		begun := a.draining
		a.draining = true
		m.mu.Unlock()
		if !begun {
			a.post(a.pid, drain{})
		}
	}
	draining, cancel := m.limit(ctx, m.drainTimeout)
	defer cancel()
	for _, a := range some {
		_ = m.sys.Wait(draining, &a.drained) // the next owner reads the rest
	}
	// End the assignments only after the commit, which ignores partitions that have ended.
	defer m.end(some)
	// Save beside the commit, so that neither a slow journal nor a slow broker delays the other.
	var saved actor.Latch
	defer m.sys.Executor().Wait(&saved)
	m.sys.Executor().Go(func() {
		defer saved.Open()
		m.saveHistories(ctx, min(m.timeout, lastSaveTimeout), some)
	})
	return m.commit(ctx)
}

func (m *member) Lose(partitions ...Partition) { m.end(m.find(partitions)) }

func (m *member) end(some []*assignment) {
	for _, a := range some {
		a.release()
		m.mu.Lock()
		if m.assigned[a.id] == a {
			delete(m.assigned, a.id)
		}
		m.mu.Unlock()
		m.sys.StopActor(a.pid)
	}
}

func (m *member) Fail(p Partition, cause error) {
	if a := m.active(p); a != nil && cause != nil && a.fail(fmt.Errorf("topic %s, partition %d: %w", p.Topic, p.Number, cause)) == nil {
		m.sys.Log().Error().Str("feed", m.name).Str("topic", p.Topic).Int32("partition", p.Number).Err(cause).Msg("partition stopped: it can't be read")
	}
}

func (m *member) Report(err error) { m.setFault(&m.sourceFault, err, "reading") }

func (m *member) setFault(fault *error, err error, work string) {
	m.mu.Lock()
	before := *fault
	*fault = err
	m.mu.Unlock()
	switch {
	case err != nil && before == nil:
		m.sys.Log().Warn().Str("feed", m.name).Str("work", work).Err(err).Msg("the broker can't be used; retrying")
	case err == nil && before != nil:
		m.sys.Log().Info().Str("feed", m.name).Str("work", work).Msg("the broker can be used again")
	}
}

// commit stores at the broker the new offsets of the partitions that are assigned to this node. It
// first waits for any commit in progress, because calls of Source.Commit must not overlap.
func (m *member) commit(parent context.Context) error {
	ctx, cancel := m.limit(parent, m.timeout)
	defer cancel()
	ended := &actor.Latch{}
	m.mu.Lock()
	previous := m.lastCommit
	m.lastCommit = ended
	m.mu.Unlock()
	// Even if this commit times out while waiting, the next one must still wait for the previous
	// one, because calls of Source.Commit must not overlap.
	defer previous.Notify(func() { ended.Open() })
	if err := m.sys.Wait(ctx, previous); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	var buffers []*buffer
	var progress []Progress
	for _, a := range m.all() {
		if p, due := a.toCommit(); due {
			buffers, progress = append(buffers, a.buffer), append(progress, p)
		}
	}
	if len(progress) == 0 {
		return nil
	}
	if err := m.isolated(func() error { return m.source.Commit(ctx, slices.Clone(progress)) }); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	for i, b := range buffers {
		b.markCommitted(progress[i])
	}
	return nil
}

// isolated calls a blocking method of the source, and returns a panic or runtime.Goexit as an error.
func (m *member) isolated(f func() error) error {
	var ended actor.Latch
	err := errors.New("the source has called runtime.Goexit")
	m.sys.Executor().Go(func() {
		defer ended.Open()
		defer contain.PanicAs(&err)
		err = f()
	})
	m.sys.Executor().Wait(&ended)
	return err
}

// keepCommitting commits the partitions' offsets to the broker every Config.CommitEvery, until the
// feed stops. It reports a fault only from the second consecutive failure on, because a single
// failure is usual during a rebalance.
func (m *member) keepCommitting() {
	for failures := 0; m.sleep(m.life, m.commitEvery); {
		err := m.commit(m.life)
		failures++
		if err == nil {
			failures = 0
		}
		if failures != 1 && m.life.Err() == nil {
			m.setFault(&m.commitFault, err, "committing")
		}
	}
}

// keepSavingHistories saves the histories of the assigned partitions periodically, until the feed stops.
func (m *member) keepSavingHistories() {
	for m.sleep(m.life, saveEvery) {
		m.saveHistories(m.life, saveEvery, m.all())
	}
}

// saveHistories saves those histories of the listed partitions that have changed, and gives up after
// timeout. One that can't be saved doesn't keep the others from being tried.
func (m *member) saveHistories(parent context.Context, timeout time.Duration, some []*assignment) {
	ctx, cancel := m.limit(parent, timeout)
	defer cancel()
	_ = await.Each(m.sys, len(some), saveWorkers, func(i int) error {
		_ = some[i].saveHistory(ctx) // the store logs the cause, and the history stays unsaved
		return ctx.Err()
	})
}

// keepReading calls Source.Run until the feed stops. If Run returns early, all partitions count as
// lost, and Run is called again after a backoff.
func (m *member) keepReading() {
	random := m.sys.Rand("feed/" + m.name)
	for failures := 0; m.life.Err() == nil; failures++ {
		began := m.sys.Clock().Now()
		err := m.isolated(func() error { return m.source.Run(m.life, m) })
		m.end(m.all())
		if m.life.Err() != nil {
			return
		}
		if m.sys.Clock().Now().Sub(began) > max(m.backoff.Max, m.backoff.Min) {
			failures = 0
		}
		fault := fmt.Errorf("the source has ended: %w", cmp.Or(err, errors.New("Source.Run has returned early")))
		m.Report(fault)
		m.sleep(m.life, m.backoff.Delay(failures, random))
	}
}
