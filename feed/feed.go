package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/internal/local/transit"
	"github.com/troupe-go/troupe/sharding"
)

// reportEvery is the time between updates of the feed's health conditions.
const reportEvery = time.Second

// Feed is this node's part of a feed. Make it with [Start]. All methods are safe for concurrent use.
type Feed struct {
	m          *member
	left       actor.Latch // the source has returned permanently
	removeTask func() bool
}

// Start makes this node a member of the source's group, and passes the records of its partitions to the
// entities. It doesn't block: reading begins when the node is Up, and outages of the broker are retried. The feed
// ends with its node, in actor.PhaseServiceRequestsDone, or with [Feed.Stop].
func Start[M any](cl *cluster.Cluster, entities *sharding.Sharding[M], cfg Config[M]) (*Feed, error) {
	f, err := start(cl, entities, cfg)
	if err != nil {
		return nil, fmt.Errorf("start feed %q: %w", cfg.Name, err)
	}
	return f, nil
}

func start[M any](cl *cluster.Cluster, entities *sharding.Sharding[M], cfg Config[M]) (*Feed, error) {
	if cl == nil || entities == nil {
		return nil, errors.New("the cluster or the entities are nil: pass what cluster.Start and sharding.Start have returned, " +
			"or give troupe.Feed the result of troupe.EventSourced, DurableState or Sharded")
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if shards, n := entities.Config().Shards, cfg.Colocate.Partitions; n > 0 && shards%n != 0 {
		return nil, fmt.Errorf("the entities have %d shards: for Config.Colocate, choose a multiple of the %d partitions", shards, n)
	}
	sys := cl.System()
	feeds, err := started.On[*Feed](sys)
	if err != nil {
		return nil, err
	}
	account := access.System(sys).Account
	f := &Feed{m: newMember(&shared{settings: cfg.settings(), sys: sys, account: account}, newDestination(entities, cfg))}
	first, err := feeds.Start(cfg.Name, started.Settings{}, func() (_ *Feed, err error) {
		f.removeTask, err = transit.AddStopTask(sys, actor.PhaseServiceRequestsDone, "feed "+cfg.Name, f.stopWithNode)
		return f, err
	})
	if err != nil {
		return nil, err
	}
	if first != f {
		return nil, errors.New("a feed of that name is running: give each feed a name of its own")
	}
	for _, end := range []*actor.Latch{cl.Ended(), sys.Stopped()} {
		end.Notify(func() { f.m.life.End(actor.ErrStopped) })
	}
	background := []func(){f.m.keepCommitting}
	if cfg.Colocate.Partitions > 0 {
		background = append(background, colocator{f.m, cfg.Colocate, entities, cl.Self()}.run)
	}
	sys.Executor().Go(func() { f.run(cl.Up(), background) })
	return f, nil
}

func newDestination[M any](entities *sharding.Sharding[M], cfg Config[M]) destination {
	return destination{
		byKey: cfg.EntityID == nil,
		decode: func(r *Record) (_ any, id string, _ error) {
			msg, err := cfg.Decode(r)
			boxed := any(msg)
			if err == nil && boxed == nil {
				err = errors.New("Config.Decode has returned nil: return feed.ErrSkip to ignore a record")
			}
			if err == nil && cfg.EntityID != nil {
				id = cfg.EntityID(r, msg)
			}
			return boxed, id, err
		},
		check: func(id string) error {
			if entities.ShardOf(id) < 0 {
				return fmt.Errorf("%w %.40q: it must have 1 to 170 bytes and a shard; Config.EntityID can derive another id", sharding.ErrInvalidID, id)
			}
			return nil
		},
		ref: func(id string) actor.PID { return entities.Ref(id).PID() },
	}
}

func (f *Feed) run(up *actor.Latch, background []func()) {
	m := f.m
	var reported actor.Latch
	m.sys.Executor().Go(func() {
		defer reported.Open()
		for m.sleep(m.life, reportEvery) {
			f.report(f.Stats())
		}
		f.report(Stats{})
	})
	if m.sys.Wait(m.life, up) == nil {
		for _, work := range background {
			m.sys.Executor().Go(work)
		}
		m.keepReading()
	}
	m.sys.Executor().Wait(&reported)
	started.Remove[*Feed](m.sys, m.name)
	f.left.Open()
}

// Running returns the feeds that run on a system, sorted by name.
func Running(sys *actor.System) []*Feed { return started.All[*Feed](sys) }

// Stop finishes the fetched records within [Config].DrainTimeout, commits, and leaves the group. It returns an
// error if the commit fails or ctx ends first. No record is lost then: the next owner reads some records again.
func (f *Feed) Stop(ctx context.Context) error {
	err := f.stop(ctx)
	f.removeTask()
	return err
}

// stopWithNode is the feed's task in the shutdown. If Config.DrainTimeout leaves the phase no time for the commit, the feed
// extends the phase.
func (f *Feed) stopWithNode(context.Context) error {
	m := f.m
	timeout := m.sys.PhaseTimeout(actor.PhaseServiceRequestsDone)
	if _, overrun := owner.StopTimeout(m.drainTimeout, timeout); overrun != nil {
		timeout = m.drainTimeout + m.timeout
	}
	return transit.Within(m.sys, "the records of feed "+m.name, timeout, func(ctx context.Context) error {
		var stopped actor.Latch
		var err error
		m.sys.Executor().Go(func() { // a source that ignores its context must not block the shutdown
			defer stopped.Open()
			err = f.stop(ctx)
		})
		if late := m.sys.Wait(ctx, &stopped); late != nil {
			return fmt.Errorf("stop feed %q: %w", m.name, late)
		}
		return err
	})
}

func (f *Feed) stop(ctx context.Context) error {
	m := f.m
	m.mu.Lock()
	m.stopping = true
	m.mu.Unlock()
	var err error
	if m.life.Err() == nil {
		finishing := ending.New()
		defer m.life.AfterFunc(func() { finishing.End(actor.ErrStopped) })()
		defer ending.AfterFuncOn(ctx, m.sys.Executor(), func() { finishing.End(context.Cause(ctx)) })()
		err = m.finish(finishing, m.all())
		m.life.End(actor.ErrStopped)
	}
	if err = cmp.Or(err, m.sys.Wait(ctx, &f.left)); err != nil {
		return fmt.Errorf("stop feed %q: %w", m.name, err)
	}
	return nil
}

// Resume tries a stopped partition again. It does nothing to a partition that is running, and fails if the
// partition isn't assigned to this node.
func (f *Feed) Resume(ctx context.Context, p Partition) error { return f.resume(ctx, p, resume{}) }

// Skip gives up the record at which a partition of this node has stopped or stalled (see [PartitionStats]), and
// continues after the record. It fails for any other offset. A stalled record may have had its effect.
func (f *Feed) Skip(ctx context.Context, p Partition, offset int64) error {
	return f.resume(ctx, p, resume{skip: true, offset: offset})
}

func (f *Feed) resume(ctx context.Context, p Partition, request resume) error {
	err := errors.New("it isn't assigned to this node")
	if a := f.m.active(p); a != nil {
		_, err = actor.Ask(ctx, a.pid, request)
	}
	if err != nil {
		return fmt.Errorf("feed %q, partition %v: %w", f.m.name, p, err)
	}
	return nil
}

// Stats has the figures of a feed on this node.
type Stats struct {
	// Name is the name of the feed.
	Name string
	// Confirmed counts the records that entities have handled, and Duplicates those that they had handled before.
	Confirmed, Duplicates uint64
	// Skipped counts the records of [ErrSkip] and [Feed.Skip], and DeadLetters those stored as dead letters.
	Skipped, DeadLetters uint64
	// Retries counts temporary failures.
	Retries uint64
	// Broker is why the broker can't be used at present; nil if it can.
	Broker error
	// Partitions are the partitions that are assigned to this node, sorted.
	Partitions []PartitionStats
}

// Stats returns the current figures. It doesn't block.
func (f *Feed) Stats() Stats {
	m, c := f.m, &f.m.counters
	s := Stats{
		Name: m.name, Confirmed: c.confirmed.Load(), Duplicates: c.duplicates.Load(),
		Skipped: c.skipped.Load(), DeadLetters: c.deadLetters.Load(), Retries: c.retries.Load(),
	}
	for _, a := range m.all() {
		s.Partitions = append(s.Partitions, a.stats())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.Broker = cmp.Or(m.sourceFault, m.commitFault)
	return s
}

// report tells the doctor the feed's faults.
func (f *Feed) report(s Stats) {
	var stopped, lagging []error
	for _, p := range s.Partitions {
		if p.Stopped != nil {
			stopped = append(stopped, p.Stopped)
		}
		switch {
		case p.Stalled != nil:
			lagging = append(lagging, fmt.Errorf("partition %v: %w", p.Partition, p.Stalled))
		case p.Stopped == nil && f.m.lagMax >= 0 && p.Lag > f.m.lagMax:
			lagging = append(lagging, fmt.Errorf("partition %v is %d records behind", p.Partition, p.Lag))
		}
	}
	board := condition.Of(f.m.sys)
	board.Set(condition.FeedSourceDown, f.m.name, s.Broker)
	board.Set(condition.FeedStopped, f.m.name, summary(stopped))
	board.Set(condition.FeedLagging, f.m.name, summary(lagging))
}

// summary returns the first fault, and says how many others there are.
func summary(faults []error) error {
	switch len(faults) {
	case 0:
		return nil
	case 1:
		return faults[0]
	}
	return fmt.Errorf("%w (one of %d partitions)", faults[0], len(faults))
}
