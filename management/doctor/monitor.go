package doctor

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

const (
	// sampleInterval is the minimum pause between two background samples of the node. To limit the
	// overhead on nodes with many actors, the pause grows to samplePauseFactor times the duration
	// of the last mailbox scan, up to episodeEnd.
	sampleInterval    = 2 * time.Second
	samplePauseFactor = 200
	// examineEvery is the number of samples between background evaluations of all rules. These
	// record when a finding started, even if no client is calling Examine.
	examineEvery = 5
	// episodeEnd is how long an error counter must remain unchanged before its finding disappears.
	episodeEnd = 30 * time.Second
	// damageEnd is how long the finding about a lost copy, or about a singleton or shard that ran on
	// two nodes, remains after the last occurrence. It is long, so that an operator doesn't miss it.
	damageEnd = 10 * time.Minute
	// maxWaiting is how long a region may continuously have messages waiting for a shard or entity
	// to start before the doctor reports it.
	maxWaiting = 5 * time.Second
)

// monitor samples a node periodically, and keeps the history that the doctor needs to distinguish
// lasting problems from brief ones. Each actor system has one monitor.
type monitor struct {
	cl      *cluster.Cluster
	blocked *blocked
	journal *journalFailures
	stuck   *stuckShards

	mu       sync.Mutex
	timer    actor.Timer
	since    map[string]time.Time // start time of each current finding, by rule name
	backlogs backlogs
	backups  backups
	saves    saves
	// waiting holds, for each entity type, the time since which its region has continuously had
	// buffered messages.
	waiting      map[string]time.Time
	consequences map[string]attribution

	mailboxDrops, undecodable, duplicates episode
}

// episode tracks the current burst of increases in a cumulative error counter, so that a finding
// based on the counter can disappear once the errors stop.
type episode struct {
	// before is the value of an error counter before the current burst of errors, and total is its
	// latest value.
	before, total uint64
	changed       time.Time
}

// update records the counter's current value total, and returns its increase during the current
// burst. A burst is over, and the result returns to 0, once the counter has been unchanged for the
// duration quiet.
func (e *episode) update(total uint64, now time.Time, quiet time.Duration) uint64 {
	if now.Sub(e.changed) >= quiet {
		e.before = e.total
	}
	if total > e.total {
		e.total, e.changed = total, now
	}
	return e.total - e.before
}

// monitorOf returns the doctor's [monitor] for the node cl. The first call creates it and starts
// the periodic sampling of the node's mailboxes and error counters.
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

// schedule sets a timer to take sample number n after the given delay, unless the actor system has
// stopped.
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

// addHistory updates the monitor's history from the node's current counters, and fills in the
// fields of w that depend on that history. The caller must hold m.mu.
func (m *monitor) addHistory(w *work, now time.Time) {
	sys := m.cl.System()
	w.mailboxDrops = m.mailboxDrops.update(sys.Dropped(actor.DropMailboxFull), now, episodeEnd)
	w.undecodable = m.undecodable.update(m.cl.Remote().Stats().Undecodable, now, episodeEnd)
	w.duplicates = m.duplicates.update(clusteraccess.Of(m.cl.System()).Audit.Found(), now, damageEnd)
	w.journalErr = m.journal.reason(now)
	w.blocked, w.overloaded = m.backlogs.classify(sys, now, m.blocked.paths(now))
	w.waiting, w.stuck = map[string]int{}, m.stuck.count()
	regions := component.All[sharding.Region](sys)
	m.backups.addTo(w, regions, now)
	m.saves.addTo(w, regions, now)
	for _, region := range regions {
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

// examine returns the current findings, except for the rules named in accepted.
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

// judge evaluates all rules against f and returns the findings, except for the rules named in
// accepted. It records each finding's start time and root cause for the next call. The caller must
// hold m.mu.
func (m *monitor) judge(f *facts, accepted []string) []Finding {
	findings, since := examine(f), map[string]time.Time{}
	for i, found := range findings {
		findings[i].Since = cmp.Or(m.since[found.Rule], f.now.UTC())
		since[found.Rule] = findings[i].Since
	}
	m.since, m.consequences = since, attribute(findings, f, m.consequences)
	return fold(findings, m.consequences, accepted)
}
