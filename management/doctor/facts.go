package doctor

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/load/loadshed"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// facts is a snapshot of a node's configuration and state. It is the only input of the doctor's
// rules.
type facts struct {
	now              time.Time
	checks           health.Result
	shutdown         string // reason for the graceful shutdown in progress, or ""
	status           membership.Status
	unreachableZones []string
	config           cluster.Config // effective cluster configuration
	self             membership.Node
	members          []membership.Member
	unreachable      []membership.Member // members that can't be reached
	remote           remote.Stats
	lifelines        []lifeline.Report // state of each peer's lifeline; nil if ProofOfDeath is off
	certificates     []certificate.Expiry
	database         storehealth.Connections
	diagnoses        []storehealth.Finding
	process          process
	work             work
	leaveTimeout     time.Duration // how long a leaving node waits for the cluster to let it exit
}

// process holds the resource limits of this process and its container. A value of 0 means no limit.
type process struct {
	threads     int     // value of GOMAXPROCS
	processors  float64 // CPU quota of the cgroup, in processors
	memoryLimit int64   // value of GOMEMLIMIT, in bytes
	groupMemory int64   // memory limit of the cgroup, in bytes
	gcEnabled   bool    // false if GOGC is off
	openFiles   int
}

// work holds the facts about the node's workload: its actors, entities, projections and other
// components. Counts of lost messages and similar events cover only the current or recent burst;
// see [episode].
type work struct {
	// unreplicated names a topic or service that other nodes can't see, because it is used without
	// the cluster's receptionist. It is empty if there is none.
	unreplicated string
	// waiting counts the messages that are buffered until a shard or entity starts, and stuck
	// counts the shards that can't be stopped. Both are keyed by entity type.
	waiting, stuck map[string]int
	mailboxDrops   uint64                // messages recently lost because mailboxes were full
	undecodable    uint64                // recent messages from other nodes that could not be decoded
	duplicates     uint64                // recent cases of a singleton or shard running on two nodes
	roles          map[string]string     // role required by each singleton or shard coordinator, by name
	unbounded      bool                  // true if the total size of all mailboxes has no limit
	remembered     []string              // entity types that use remembered entities
	blocked        []string              // paths of actors that are stuck in one message
	overloaded     []string              // descriptions of actors with a lasting mailbox backlog
	crashing       []string              // actors in a crash loop, with their errors
	journalErr     string                // why event-sourced actors can't use their store
	leaseWarning   string                // warning from a lease store that needs maintenance
	projections    []projection.Instance // local projections, except those that couriers use
	outboxes       []courier.Status
	stranded       []courier.Stranded

	// True if no actor is in a crash loop once failures of persistence stores are disregarded.
	crashesByStore bool
	// leasesInDatabase is set if lease stores are failing, and all of them with errors of package
	// persistence. A journal outage can then explain their failures.
	leasesInDatabase bool

	refusals    overload.Episode // work recently refused due to overload; zero if none
	bottlenecks []loadshed.Report

	// parkedSagas counts the parked sagas, and overdueSteps the steps still running after their
	// timeout. Both are keyed by saga type.
	parkedSagas, overdueSteps map[string]int

	// withoutBackup describes the shards that have had no copy for some time, as "type (number:
	// reason)". copiesLost counts the recently lost copies of each entity type.
	withoutBackup []string
	copiesLost    map[string]int
	// copiesNearby counts, for each entity type, the shards whose copy has stayed in this node's failure
	// domain although another domain has a host.
	copiesNearby map[string]int
	// savesFailing and savesBehind describe the entity types whose store of states has that fault.
	// savesDropped counts the states of each type whose unsaved changes were given up recently.
	savesFailing, savesBehind []string
	savesDropped              map[string]int

	// These lists describe the failing stores of each kind and the singletons that aren't running,
	// as "name (reason)".
	leaseStores, dataStores, reminderStores, singletons []string
	// Descriptions of cluster components that aren't running on a member that should host them.
	absent []string
	// Descriptions of the running entities that have a long history and take no snapshots.
	longHistories []string
	// Descriptions of the entities whose snapshots wouldn't restore their states.
	lossySnapshots []string
	// Reason why event deletions are delayed, or nil.
	deletions error
	// These lists describe the feeds that can't use their broker, have stopped partitions or are
	// lagging, as "name (reason)".
	feedBrokers, feedsStopped, feedsBehind []string
	// These lists describe the sagas and reminders that fail repeatedly, and the lingering entities
	// that never become idle.
	failingSagas, failingReminders, neverIdleEntities []string
	// These lists describe routers without routees, pools whose workers can't start, and stalled
	// producers of reliable delivery, as "name (reason)".
	routers, workers, producers []string
}

// factsOf collects the facts that can be read from the node's current state. The monitor adds the
// facts that depend on earlier samples.
func factsOf(cl *cluster.Cluster) *facts {
	sys, view := cl.System(), cl.State()
	f := &facts{
		now: sys.Clock().Now(), checks: health.Of(cl).Latest(), config: cl.Config(), remote: cl.Remote().Stats(),
		leaveTimeout: sys.PhaseTimeout(actor.PhaseClusterLeave) + sys.PhaseTimeout(actor.PhaseClusterExiting),
		self:         cl.Self(), status: view.SelfMember().Status, members: view.Members(), unreachable: view.Unreachable(),
		process: processOf(os.ReadFile, sys.Memory()), certificates: certificatesOf(cl), database: storehealth.LatestConnections(sys),
		diagnoses: storehealth.Findings(sys), work: work{roles: map[string]string{}, outboxes: courier.Running(sys)},
	}
	f.work.stranded = courier.StrandedTypes(sys)
	f.work.projections = withoutCouriers(projection.Running(sys), f.work.outboxes)
	if f.config.ProofOfDeath {
		f.lifelines = lifelinesOf(sys)
	}
	if health.ShuttingDown(cl) {
		f.shutdown = cmp.Or(sys.StopReason(), "stop")
	}
	for _, z := range view.Zones() {
		if z.Unreachable {
			f.unreachableZones = append(f.unreachableZones, cmp.Or(z.Name, `""`))
		}
	}
	account := access.System(sys).Account
	f.work.refusals, _ = account.Current(f.now)
	gates := access.System(sys).Gates
	f.work.bottlenecks = gates.Reports(f.now)
	most := sys.Config().MailboxBytes
	f.work.unbounded = most < 0 || most == 0 && sys.Memory().Limit() == 0
	for _, l := range component.All[*lease.Lease](sys) {
		f.work.leaseWarning = cmp.Or(f.work.leaseWarning, l.State().StoreWarning)
	}
	board := component.FaultsOf(sys)
	f.work.leaseStores, f.work.dataStores = faultsOf(board, component.LeaseStoreDown), faultsOf(board, component.DataStoreDown)
	f.work.leasesInDatabase = f.work.leaseStores != nil && !slices.ContainsFunc(f.work.leaseStores, func(fault string) bool {
		return !strings.Contains(fault, persistence.ErrUnavailable.Error()) && !strings.Contains(fault, persistence.ErrInDoubt.Error())
	})
	f.work.absent = faultsOf(board, component.Absent)
	f.work.reminderStores = faultsOf(board, component.ReminderStoreDown)
	f.work.failingReminders = faultsOf(board, component.RemindersFailing)
	f.work.singletons = faultsOf(board, component.SingletonMissing)
	f.work.routers, f.work.producers = faultsOf(board, component.RouterEmpty), faultsOf(board, component.DeliveryStalled)
	f.work.feedBrokers, f.work.feedsStopped = faultsOf(board, component.FeedSourceDown), faultsOf(board, component.FeedStopped)
	f.work.workers = faultsOf(board, component.WorkersFailing)
	f.work.neverIdleEntities = faultsOf(board, component.EntitiesNeverIdle)
	f.work.longHistories, f.work.lossySnapshots = faultsOf(board, component.LongHistory), faultsOf(board, component.LossySnapshot)
	f.work.feedsBehind = faultsOf(board, component.FeedLagging)
	if gate, err := retention.Of(sys); err == nil {
		f.work.deletions = gate.Err()
	}
	for _, c := range component.All[singleton.Config[any]](sys) {
		f.work.roles[c.Name] = c.Role
	}
	if d, err := directory.Of(sys); err == nil {
		f.work.unreplicated = d.Unreplicated()
	}
	f.work.parkedSagas, f.work.overdueSteps = map[string]int{}, map[string]int{}
	for _, t := range component.All[*saga.Type](sys) {
		s := t.Stats()
		f.work.parkedSagas[t.Name()], f.work.overdueSteps[t.Name()] = s.Parked, s.Overdue
		if s.Failing > 0 {
			f.work.failingSagas = append(f.work.failingSagas, fmt.Sprintf("%s (%d, last at %s)", t.Name(), s.Failing, excerpt(s.LastFailure)))
		}
	}
	for _, region := range component.All[sharding.Region](sys) {
		if region.Config().Remember != nil {
			f.work.remembered = append(f.work.remembered, region.Name())
		}
	}
	return f
}

func lifelinesOf(sys *actor.System) []lifeline.Report {
	keeper, err := ended.Lifelines(sys)
	if err != nil {
		return nil
	}
	return keeper.Reports()
}

// joined reports whether the node knows any members. Rules about missing members don't apply until
// it does.
func (f *facts) joined() bool { return len(f.members) > 0 }

func processOf(read func(string) ([]byte, error), memory actor.Memory) process {
	limits, _ := read("/proc/self/limits")
	groupMemory, _ := strconv.ParseInt(strings.TrimSpace(overload.CgroupText(read, "memory.max")), 10, 64)
	return process{
		threads: runtime.GOMAXPROCS(0), processors: overload.CgroupProcessors(overload.CgroupText(read, "cpu.max")),
		memoryLimit: memory.Limit(), groupMemory: groupMemory, gcEnabled: gcEnabled(), openFiles: openFiles(string(limits)),
	}
}

func gcEnabled() bool {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return s[0].Value.Kind() != metrics.KindUint64 || s[0].Value.Uint64() != math.MaxUint64
}

// openFiles returns the limit on open file descriptors from limits, the content of
// /proc/self/limits. It returns 0 if the limit is unknown.
func openFiles(limits string) int {
	for line := range strings.Lines(limits) {
		if rest, ok := strings.CutPrefix(line, "Max open files"); ok {
			if fields := strings.Fields(rest); len(fields) > 0 {
				n, _ := strconv.Atoi(fields[0])
				return n
			}
		}
	}
	return 0
}

// voters returns the number of members that are up and have the given role, and so count in a
// downing decision. An empty role matches all members.
func (f *facts) voters(role string) (n int) {
	for _, m := range f.members {
		if m.HasRole(role) && m.Status.IsUp() {
			n++
		}
	}
	return n
}

// downing returns the configured downing strategy, the role of the members that it counts, and its
// timing with the defaults applied.
func (f *facts) downing() (s downing.Strategy, role string, t downing.Timing) {
	s = f.config.Downing
	switch x := s.(type) {
	case downing.KeepMajority:
		role = x.Role
	case downing.KeepOldest:
		role = x.Role
	case downing.StaticQuorum:
		role = x.Role
	case downing.LeaseMajority:
		role = x.Role
	}
	return s, role, s.Timing().OrDefaults(f.voters(""))
}
