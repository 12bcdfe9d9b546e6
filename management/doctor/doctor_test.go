package doctor

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/load/loadshed"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
)

var now = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// healthy returns the facts of a node that no rule complains about, in a cluster with the given members.
func healthy(addrs ...string) *facts {
	f := &facts{
		now: now,
		config: cluster.Config{
			Seeds: addrs, Downing: downing.KeepMajority{},
			Heartbeat: cluster.Heartbeat{Every: 500 * time.Millisecond, AcceptablePause: 3 * time.Second, Threshold: 8, MonitoredBy: 9},
			Remote:    remote.Config{LargeMax: 64 << 20, BufferMax: 4 << 20, ControlBufferMax: 8 << 20},
		},
		remote:       remote.Stats{MemoryMax: 1 << 30},
		process:      process{threads: 4, processors: 4, memoryLimit: 900 << 20, groupMemory: 1 << 30, gcEnabled: true, openFiles: 1 << 20},
		leaveTimeout: 15 * time.Second,
		work:         work{waiting: map[string]int{"cart": 0}},
	}
	f.join(addrs, "", "web")
	return f
}

// join adds members. This node is the first one.
func (f *facts) join(addrs []string, version string, roles ...string) {
	for _, a := range addrs {
		n := len(f.members) + 1
		f.members = append(f.members, membership.Member{Node: membership.Node{Addr: a, UID: uint64(n)}, Status: membership.Up, UpNumber: uint64(n), Roles: roles, AppVersion: version})
	}
	f.self = f.members[0].Node
}

var three = []string{"10.0.0.1:2551", "10.0.0.2:2551", "10.0.0.3:2551"}

// violations has a case for every rule: a change to three healthy nodes that triggers it.
var violations = map[string]func(f *facts){
	"downing-off": func(f *facts) { f.config.Downing = downing.Off{} },
	"remembered-without-downing": func(f *facts) {
		f.config.Downing, f.work.remembered = downing.Off{}, []string{"cart"}
	},
	"two-members":        func(f *facts) { *f = *healthy(three[:2]...) },
	"quorum-small":       func(f *facts) { f.config.Downing = downing.StaticQuorum{Size: 1} },
	"quorum-missing":     func(f *facts) { f.config.Downing = downing.StaticQuorum{Size: 4} },
	"quorum-tight":       func(f *facts) { f.config.Downing = downing.StaticQuorum{Size: 3} },
	"downing-role":       func(f *facts) { f.config.Downing = downing.KeepMajority{Role: "wbe"} },
	"down-all":           func(f *facts) { f.config.Downing = downing.All{} },
	"oldest-alone":       func(f *facts) { f.config.Downing = downing.KeepOldest{EvenIfAlone: true} },
	"stable-after-short": func(f *facts) { f.config.Downing = downing.KeepMajority{StableAfter: time.Second} },
	"unstable-for-never": func(f *facts) { f.config.Downing = downing.KeepMajority{UnstableFor: -1} },
	"lease-store":        func(f *facts) { f.work.leaseWarning = "etcd retains all revisions" },
	"lease-long": func(f *facts) {
		f.config.Downing, f.config.Lease = downing.LeaseMajority{}, cluster.Lease{TTL: time.Hour}
	},

	"not-ready":     func(f *facts) { f.checks.Cluster = errors.New("the coordinator is away") },
	"unreachable":   func(f *facts) { f.unreachable = f.members[1:2] },
	"one-seed":      func(f *facts) { f.config.Seeds = three[:1] },
	"seeds-gone":    func(f *facts) { f.config.Seeds = []string{"10.0.0.8:2551", "10.0.0.9:2551"} },
	"form-quorum":   func(f *facts) { f.config.Membership.FormQuorum = 1 },
	"never-listens": func(f *facts) { f.config.Membership.ListenFor = -1 },
	"one-machine":   func(f *facts) { *f = *healthy("10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:3") },
	"versions": func(f *facts) {
		f.join([]string{"10.0.0.4:1"}, "1")
		f.join([]string{"10.0.0.5:1"}, "2")
		f.join([]string{"10.0.0.6:1"}, "3")
	},
	"pause-short": func(f *facts) {
		f.config.Heartbeat.AcceptablePause, f.config.Heartbeat.Every = 500*time.Millisecond, 100*time.Millisecond
	},
	"pause-long":      func(f *facts) { f.config.Heartbeat.AcceptablePause = time.Minute },
	"phases-short":    func(f *facts) { f.leaveTimeout = 8 * time.Second },
	"heartbeats-rare": func(f *facts) { f.config.Heartbeat.Every = 2 * time.Second },
	"threshold-low":   func(f *facts) { f.config.Heartbeat.Threshold = 1 },
	"monitors-few":    func(f *facts) { f.config.Heartbeat.MonitoredBy = 1 },

	"plaintext":      func(f *facts) { f.remote.Plaintext = true },
	"certificate":    func(f *facts) { f.remote.CertificateExpires = now.Add(24 * time.Hour) },
	"loopback":       func(f *facts) { *f = *healthy("127.0.0.1:1", three[1], three[2]) },
	"overloaded":     func(f *facts) { f.remote.Overloaded = true },
	"undecodable":    func(f *facts) { f.work.undecodable = 3 },
	"proof-indirect": withLifeline(lifeline.Indirect),
	"proof-declined": withLifeline(lifeline.Declined),
	"large-messages": func(f *facts) { f.remote.MemoryMax = 500 << 20 },
	"buffers":        func(f *facts) { f.config.Remote.BufferMax = 400 << 20 },

	"store-loses-data": func(f *facts) {
		f.diagnoses = []storehealth.Finding{{Rule: storehealth.RuleLosesData, Problem: "one replica"}}
	},
	"store-settings": func(f *facts) { f.diagnoses = []storehealth.Finding{{Rule: storehealth.RuleSettings, Problem: "slow"}} },

	"threads":           func(f *facts) { f.process.threads = 64 },
	"cpu-quota":         func(f *facts) { f.process.processors, f.process.threads = 0.2, 1 },
	"memory-unlimited":  func(f *facts) { f.process.memoryLimit = 0 },
	"memory-limit-high": func(f *facts) { f.process.memoryLimit = 1024_000_000 },
	"gc-off":            func(f *facts) { f.process = process{threads: 4} },
	"open-files":        func(f *facts) { f.process.openFiles = 1024 },

	"journal-down":         func(f *facts) { f.work.journalErr = "store is unavailable" },
	"database-connections": func(f *facts) { f.database.Open, f.database.Limit = 85, 97 },
	"component-absent":     func(f *facts) { f.work.absent = []string{"cart (not started on this node)"} },
	"lease-store-down":     func(f *facts) { f.work.leaseStores = []string{"shop-downing (connection refused)"} },
	"reminder-store-down":  func(f *facts) { f.work.reminderStores = []string{"invoice (connection refused)"} },
	"data-store-down":      func(f *facts) { f.work.dataStores = []string{"stock (connection refused)"} },
	"singleton-missing":    func(f *facts) { f.work.singletons = []string{"clerk (the instance hasn't been found)"} },
	"router-empty":         func(f *facts) { f.work.routers = []string{"workers (no member has the role)"} },
	"workers-failing":      func(f *facts) { f.work.workers = []string{"pricing (the key is wrong)"} },
	"delivery-stalled":     func(f *facts) { f.work.producers = []string{"/user/payments (a sender has waited for demand)"} },
	"feed-broker-down":     func(f *facts) { f.work.feedBrokers = []string{"payments (connection refused)"} },
	"feed-stopped": func(f *facts) {
		f.work.feedsStopped = []string{"payments (topic payments, partition 1, offset 7: can't be decoded)"}
	},
	"lossy-snapshot": func(f *facts) { f.work.lossySnapshots = []string{"cart/7 (shop.Cart.Notes has another value)"} },
	"long-history":   func(f *facts) { f.work.longHistories = []string{"poll/lunch (no snapshots)"} },
	"deletions-waiting": func(f *facts) {
		f.work.deletions = errors.New(`3 deletions of events wait, because projection orders hasn't handled event 7 of "order/1"`)
	},
	"entities-lingering": func(f *facts) {
		f.work.neverIdleEntities = []string{`export (continuously busy for 1m0s: "7")`}
	},
	"feed-behind": func(f *facts) {
		f.work.feedsBehind = []string{"payments (partition payments/1 is 200000 records behind)"}
	},
	"not-alive":          func(f *facts) { f.checks.Alive = []health.Failure{{Name: "actors", Reason: "no turn"}} },
	"shutting-down":      func(f *facts) { f.shutdown, f.checks.Cluster = "SIGTERM", cluster.ErrNotReady },
	"zone-unreachable":   func(f *facts) { f.unreachableZones = []string{"us"} },
	"crash-loop":         func(f *facts) { f.work.crashing = []string{"/user/mail (boom)"} },
	"mailboxes-growing":  func(f *facts) { f.work.overloaded = []string{"/user/mail (900 wait)"} },
	"projection-stuck":   withProjection(projection.Status{Trouble: "unknown currency"}),
	"projection-stopped": withProjection(projection.Status{Trouble: "stopped after 3 tries", Stopped: true}),
	"projection-behind":  withProjection(projection.Status{Behind: time.Hour}),
	"outbox-failing":     withOutbox(courier.Status{Trouble: "the progress can't be saved", Lag: time.Hour}),
	"outbox-stuck":       withOutbox(courier.Status{Stuck: []courier.Receiver{{Messages: 1, Age: time.Minute}}}),
	"outbox-stranded": func(f *facts) {
		f.work.stranded = []courier.Stranded{{Senders: "order", Example: "messages to account/1 are parked"}}
	},
	"outbox-behind":      withOutbox(courier.Status{Lag: 6 * time.Second, LagMax: 5 * time.Second}),
	"sagas-parked":       func(f *facts) { f.work.parkedSagas = map[string]int{"checkout": 2, "refund": 0} },
	"sagas-failing":      func(f *facts) { f.work.failingSagas = []string{"checkout (3, last at step charge: refused)"} },
	"reminders-failing":  func(f *facts) { f.work.failingReminders = []string{"trip (50, such as offer: refused)"} },
	"saga-steps-overdue": func(f *facts) { f.work.overdueSteps = map[string]int{"checkout": 1} },

	"runs-twice":      func(f *facts) { f.work.duplicates = 1 },
	"actors-blocked":  func(f *facts) { f.work.blocked = []string{"/user/mail"} },
	"entities-wait":   func(f *facts) { f.work.waiting["cart"] = 7 },
	"shards-stuck":    func(f *facts) { f.work.stuck = map[string]int{"cart": 1} },
	"no-backup":       func(f *facts) { f.work.withoutBackup = []string{"cart (8: no other host)"} },
	"copy-lost":       func(f *facts) { f.work.copiesLost = map[string]int{"cart": 1, "room": 0} },
	"saves-failing":   func(f *facts) { f.work.savesFailing = []string{"cart (connection refused)"} },
	"saves-behind":    func(f *facts) { f.work.savesBehind = []string{"cart (9 states, for up to 40s)"} },
	"changes-dropped": func(f *facts) { f.work.savesDropped = map[string]int{"cart": 1} },
	"backup-in-same-domain": func(f *facts) {
		f.work.copiesNearby = map[string]int{"cart": 2}
	},
	"role-missing": func(f *facts) {
		f.work.roles = map[string]string{"sharding-cart": "wbe", "cashier": "web", "clock": ""}
	},
	"receptionist-missing": func(f *facts) { f.work.unreplicated = "topic news string" },
	"mailboxes-unlimited":  func(f *facts) { f.work.unbounded = true },
	"nodes-too-few":        func(f *facts) { f.work.bottlenecks = []loadshed.Report{{Name: "order", Demand: 2, Scales: true}} },
	"bottleneck": func(f *facts) {
		f.work.bottlenecks = []loadshed.Report{{Name: "order", Demand: 2, Place: loadshed.InJournal}}
	},
	"work-refused":   func(f *facts) { f.work.refusals.Asks, f.work.refusals.Target = 3, "/user/hot" },
	"mailboxes-full": func(f *facts) { f.work.mailboxDrops = 12 },
}

func withLifeline(state lifeline.State) func(*facts) {
	return func(f *facts) { f.lifelines = []lifeline.Report{{Peer: lifeline.Peer{Addr: three[1]}, State: state}} }
}

func withOutbox(s courier.Status) func(*facts) {
	return func(f *facts) { f.work.outboxes = []courier.Status{s} }
}

func withProjection(s projection.Status) func(*facts) {
	return func(f *facts) { f.work.projections = []projection.Instance{{Name: "sales", Status: s}} }
}

func TestANodeOutsideAClusterDoesNotJudgeTheMembers(t *testing.T) {
	f := healthy(three...)
	f.members, f.config.Downing, f.work.roles = nil, downing.StaticQuorum{Size: 2, Role: "web"}, map[string]string{"cashier": "web"}
	require.Empty(t, examine(f))
}

func TestAnEpisodeEndsWhenItsCounterStandsStill(t *testing.T) {
	var e episode
	for _, step := range []struct{ second, total, want uint64 }{{0, 0, 0}, {2, 3, 3}, {20, 5, 5}, {49, 5, 5}, {50, 5, 0}, {90, 6, 1}} {
		require.Equal(t, step.want, e.update(step.total, now.Add(time.Duration(step.second)*time.Second), 30*time.Second), "at %d s", step.second)
	}
}

func TestVersionsAreListedFromOldestToNewest(t *testing.T) {
	f := healthy(three...)
	for i, version := range []string{"0.10", "0.9", "0.8", "0.9.0", "0.9"} {
		f.join([]string{"10.0.1." + strconv.Itoa(i+1) + ":2551"}, version)
	}
	findings := examine(f)
	require.Len(t, findings, 1)
	require.Equal(t, "three versions or more run at once: 0.8, 0.9, 0.9.0, 0.10", findings[0].Problem)
}

func TestAContainerWithoutGOMEMLIMITLearnsTheValueToSet(t *testing.T) {
	f := healthy(three...)
	f.process.memoryLimit, f.process.groupMemory = 0, 1000<<20
	findings := examine(f)
	require.Len(t, findings, 1)
	require.Contains(t, findings[0].Problem, "GOMEMLIMIT=900MiB")
}

func TestTheShippedMemoryLimitsLeaveHeadroom(t *testing.T) {
	mebibytes := func(text []byte, pattern string) int64 {
		match := regexp.MustCompile(pattern).FindSubmatch(text)
		require.NotNil(t, match, pattern)
		n, err := strconv.ParseInt(string(match[1]), 10, 64)
		require.NoError(t, err)
		if strings.HasSuffix(string(match[0]), "G") {
			return n << 30
		}
		return n << 20
	}
	for _, file := range []string{"artifactstate.service", "artifactstate.nomad.hcl", "compose.yaml", "kubernetes/base/deployment.yaml", "kubernetes/production/deployment.yaml"} {
		text, err := os.ReadFile("../../deploy/" + file)
		require.NoError(t, err)
		f := healthy(three...)
		f.process.memoryLimit = mebibytes(text, `(?s)GOMEMLIMIT.*?(\d+)MiB`)
		f.process.groupMemory = mebibytes(text, `(?:MemoryMax=|memory = |mem_limit: |limits:\s+memory: )(\d+)G?`)
		f.remote.MemoryMax = f.process.memoryLimit
		require.Empty(t, examine(f), file)
	}
}

func TestOnlyFrequentRecentFailuresCountAsACrashLoop(t *testing.T) {
	for name, c := range map[string]struct {
		path     func(i int) string
		count    int
		gap, ago time.Duration
		want     bool
	}{
		"few failures":              {nil, 4, time.Second, 0, false},
		"in quick succession":       {nil, 5, time.Millisecond, 9 * time.Second, true},
		"that have ended":           {nil, 50, time.Millisecond, 10 * time.Second, false},
		"with the longest backoff":  {nil, 5, 30 * time.Second, 35 * time.Second, true},
		"rare failures":             {nil, 50, time.Minute, 0, false},
		"of actors without a name":  {func(i int) string { return "/user/pool/$" + strconv.Itoa(i) }, 5, time.Second, 0, true},
		"once each in a few actors": {func(i int) string { return "/user/" + strconv.Itoa(i) }, 19, time.Millisecond, 0, false},
		"once each in many actors":  {func(i int) string { return "/user/" + strconv.Itoa(i) }, 20, time.Millisecond, 0, true},
	} {
		var all []actor.FailureRecord
		for i := range c.count {
			f := actor.FailureRecord{Path: "/user/mail", Time: now.Add(-c.ago - time.Duration(c.count-1-i)*c.gap), Err: errors.New("boom")}
			if c.path != nil {
				f.Path = c.path(i)
			}
			all = append(all, f)
		}
		require.Equal(t, c.want, crashLoops(all, now) != nil, name)
	}
}

func TestEachRuleFindsItsFault(t *testing.T) {
	require.Empty(t, examine(healthy(three...)))
	page, err := os.ReadFile("../../docs/operate/doctor.md")
	require.NoError(t, err)
	for _, r := range all() {
		require.Contains(t, violations, r.name)
		f := healthy(three...)
		violations[r.name](f)
		var names []string
		for _, found := range examine(f) {
			names = append(names, found.Rule)
			require.NotContains(t, found.String(), "%!", "a value is missing")
		}
		require.Equal(t, []string{r.name}, names)
		require.Contains(t, string(page), "\n### "+r.name+"\n", "each rule has a section")
		require.True(t, Known(r.name))
	}
	require.Len(t, violations, len(all()))
	require.Equal(t, len(all()), strings.Count(string(page), "\n### "), "each section has a rule")
	require.False(t, Known("no-such-rule"))
}

// An actor counts as blocked once a single turn has lasted too long, and until that turn ends.
func TestAnActorCountsAsBlockedOnlyWhileALongTurnLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := testkit.Logger(t)
		sys, err := actor.NewSystem("shop", actor.Config{Logger: &log})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		b := &blocked{sys: sys}
		require.NoError(t, actor.Subscribe[actor.SlowTurn](sys, sys.NewRef("/doctor", b)))
		for name, takes := range map[string]time.Duration{"mail": 20 * time.Second, "till": 2 * time.Second} {
			pid, err := sys.Spawn(name, func() actor.Actor { return actor.Func(func(*actor.Context) { time.Sleep(takes) }) })
			require.NoError(t, err)
			pid.Tell("")
		}
		for _, want := range [][]string{nil, {"/user/mail"}, nil} { // after 9, 18 and 27 seconds
			time.Sleep(9 * time.Second)
			synctest.Wait()
			require.Equal(t, want, b.paths(time.Now()))
		}
		require.Empty(t, b.all)
	})
}

func TestCriticalFindingsComeFirst(t *testing.T) {
	f := healthy(three...)
	f.config.Seeds, f.remote.Plaintext = three[:1], true
	found := examine(f)
	require.Equal(t, "plaintext", found[0].Rule)
	require.Equal(t, "one-seed", found[1].Rule)
}

// A node that finds its cluster by itself has no seeds that could be wrong.
func TestSeedsDontMatterWithBootstrap(t *testing.T) {
	f := healthy(three...)
	f.config.Seeds, f.config.Bootstrap = nil, bootstrap.Config{}
	require.Empty(t, examine(f))
}

type memory int64

func (m memory) Limit() int64 { return int64(m) }
func (memory) Live() int64    { return 0 }
func (memory) Collect()       {}

func TestTheLimitsOfTheProcessAreReadFromCgroupAndProcFiles(t *testing.T) {
	files := map[string]string{
		"/proc/self/cgroup":              "0::/shop\n",
		"/sys/fs/cgroup/shop/cpu.max":    "150000 100000\n",
		"/sys/fs/cgroup/shop/memory.max": "1073741824\n",
		"/proc/self/limits":              "Limit                     Soft Limit           Hard Limit           Units\nMax open files            20000                20000                files\n",
	}
	read := func(path string) ([]byte, error) {
		if text, ok := files[path]; ok {
			return []byte(text), nil
		}
		return nil, os.ErrNotExist
	}
	p := processOf(read, memory(5))
	require.Positive(t, p.threads)
	p.threads = 0
	require.Equal(t, process{processors: 1.5, memoryLimit: 5, groupMemory: 1 << 30, gcEnabled: true, openFiles: 20000}, p)
	clear(files)
	files["/sys/fs/cgroup/memory.max"] = "max\n"
	p = processOf(read, memory(0))
	p.threads = 0
	require.Equal(t, process{gcEnabled: true}, p, "nothing is known, or there are no limits")
}
