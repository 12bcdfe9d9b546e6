package doctor

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

const (
	// sampleInterval is the shortest time between two samples. If a sample takes long because there
	// are many actors, the next one waits for samplePauseFactor times as long.
	sampleInterval    = 2 * time.Second
	samplePauseFactor = 200
	// examineEvery is the number of samples after which the node examines itself, so that the start
	// of a finding is known even if nobody asks.
	examineEvery = 5
	// episodeEnd is how long a counter must stand still until its finding disappears.
	episodeEnd = 30 * time.Second
	// duplicatesEnd is the same for owners that ran twice, which an operator must not miss.
	duplicatesEnd = 10 * time.Minute
	// maxWaiting is how long messages may wait for entities without a break.
	maxWaiting = 5 * time.Second
)

// monitor keeps the history that tells a lasting condition from a moment. A system has one.
type monitor struct {
	cl      *cluster.Cluster
	blocked *blocked
	journal *journalFailures
	stuck   *stuckShards

	mu           sync.Mutex
	timer        actor.Timer
	since        map[string]time.Time // of the current findings, by rule
	backlogs     backlogs
	waiting      map[string]time.Time // since when messages wait for entities, by type
	consequences map[string]attribution

	mailboxDrops, undecodable, duplicates episode
}

// episode turns a counter that only grows into a condition that ends.
type episode struct {
	before, total uint64 // the counter before the episode, and now
	changed       time.Time
}

// update takes the counter, and returns its increase during the episode. The episode ends when the
// counter has stood still for quiet.
func (e *episode) update(total uint64, now time.Time, quiet time.Duration) uint64 {
	if now.Sub(e.changed) >= quiet {
		e.before = e.total
	}
	if total > e.total {
		e.total, e.changed = total, now
	}
	return e.total - e.before
}

// monitorOf returns the monitor of a node, and starts it if necessary.
func monitorOf(cl *cluster.Cluster) *monitor {
	sys := cl.System()
	m, err := actor.Extension(sys, func(*actor.System) (*monitor, error) {
		m := newMonitor(cl)
		m.schedule(sampleInterval, 1)
		sys.Stopped().Notify(m.stop)
		return m, errors.Join(
			actor.Subscribe[actor.SlowTurn](sys, sys.NewRef("/management/doctor", m.blocked)),
			actor.Subscribe[sharding.ShardStuck](sys, sys.NewRef("/management/doctor-shards", m.stuck)),
			actor.Subscribe[persistence.Failed](sys, sys.NewRef("/management/doctor-journal", m.journal)))
	})
	if err != nil { // another goroutine is stalled in the function above
		return newMonitor(cl)
	}
	return m
}

func newMonitor(cl *cluster.Cluster) *monitor {
	sys := cl.System()
	return &monitor{cl: cl, blocked: &blocked{sys: sys}, journal: &journalFailures{sys: sys}, stuck: &stuckShards{sys: sys},
		waiting: map[string]time.Time{}}
}

// schedule plans the nth sample.
func (m *monitor) schedule(after time.Duration, n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if sys := m.cl.System(); !sys.Stopped().IsOpen() {
		m.timer = sys.Clock().AfterFunc(after, func() { m.sample(n) })
	}
}

func (m *monitor) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.timer != nil {
		m.timer.Stop()
	}
}

func (m *monitor) sample(n int) {
	sys := m.cl.System()
	began := sys.Clock().Now()
	fullest := fullestMailboxes(sys)
	took := sys.Clock().Now().Sub(began)
	if m.journal.reason(began) != "" {
		node := health.Of(m.cl)
		node.RefreshLater()
		m.journal.checked(node.Latest())
	}
	m.mu.Lock()
	m.backlogs.track(fullest, began)
	m.addHistory(&work{}, began)
	m.mu.Unlock()
	if n%examineEvery == 0 {
		sys.Executor().Go(func() { probeIdle(m.cl) })
		m.examine()
	}
	m.schedule(min(max(sampleInterval, samplePauseFactor*took), episodeEnd), n+1)
}

// addHistory brings the history up to date, and adds the facts that follow from it. The caller
// holds the lock.
func (m *monitor) addHistory(w *work, now time.Time) {
	sys := m.cl.System()
	w.mailboxDrops = m.mailboxDrops.update(sys.Dropped(actor.DropMailboxFull), now, episodeEnd)
	w.undecodable = m.undecodable.update(m.cl.Remote().Stats().Undecodable, now, episodeEnd)
	w.duplicates = m.duplicates.update(m.cl.Audit().Found(), now, duplicatesEnd)
	w.journalErr = m.journal.reason(now)
	w.blocked, w.overloaded = m.backlogs.classify(sys, now, m.blocked.paths(now))
	w.waiting, w.stuck = map[string]int{}, m.stuck.count()
	for _, region := range sharding.Regions(sys) {
		name, waiting := region.Name(), region.Stats().Waiting
		switch since := m.waiting[name]; {
		case waiting == 0:
			delete(m.waiting, name)
		case since.IsZero():
			m.waiting[name] = now
		case now.Sub(since) >= maxWaiting:
			w.waiting[name] = waiting
		}
	}
}

// examine returns the current findings, except the accepted ones.
func (m *monitor) examine(accepted ...string) []Finding {
	f := factsOf(m.cl)
	m.journal.checked(f.checks)
	failures := m.cl.System().RecentFailures()
	f.work.crashing = crashLoops(failures, f.now)
	f.work.crashesByStore = crashLoops(slices.DeleteFunc(failures, func(r actor.FailureRecord) bool { return health.StoreFailure(r.Err) }),
		f.now) == nil
	m.mu.Lock()
	defer m.mu.Unlock()
	m.addHistory(&f.work, f.now)
	return m.judge(f, accepted)
}

// judge applies the rules, and remembers the starts and causes of the findings. The caller holds the lock.
func (m *monitor) judge(f *facts, accepted []string) []Finding {
	findings, since := examine(f), map[string]time.Time{}
	for i, found := range findings {
		findings[i].Since = cmp.Or(m.since[found.Rule], f.now.UTC())
		since[found.Rule] = findings[i].Since
	}
	m.since, m.consequences = since, attribute(findings, f, m.consequences)
	return fold(findings, m.consequences, accepted)
}
