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
	"github.com/troupe-go/troupe/internal/base/lifeline"
	"github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/clustered/courier"
	"github.com/troupe-go/troupe/internal/clustered/diagnoses"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/internal/local/dbusage"
	"github.com/troupe-go/troupe/internal/local/directory"
	"github.com/troupe-go/troupe/internal/local/ended"
	"github.com/troupe-go/troupe/internal/local/retention"
	"github.com/troupe-go/troupe/internal/ops/cgroup"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// facts are what the rules judge.
type facts struct {
	now              time.Time
	checks           health.Result
	shutdown         string // why the node stops in order; empty: it doesn't
	status           membership.Status
	unreachableZones []string
	config           cluster.Config // in force
	self             membership.Node
	members          []membership.Member
	unreachable      []membership.Member // members that can't be reached
	remote           remote.Stats
	lifelines        []lifeline.Report // none without ProofOfDeath
	certificates     []certificate.Expiry
	database         dbusage.Usage
	diagnoses        []diagnoses.Finding
	process          process
	work             work
	leaveTimeout     time.Duration // how long this node waits for the others when it leaves
}

// process has the limits of this process, and of what it runs in. 0 means no limit.
type process struct {
	threads     int     // GOMAXPROCS
	processors  float64 // of the control group
	memoryLimit int64   // GOMEMLIMIT
	groupMemory int64   // of the control group
	gcEnabled   bool    // garbage is collected before the memory limit is reached
	openFiles   int
}

// work is what the node does. Counts are those of a current or recent episode, see [episode].
type work struct {
	unreplicated   string                // a topic or service that is used without the cluster's receptionist
	waiting, stuck map[string]int        // messages that wait for entities, and shards that can't be stopped, by type
	mailboxDrops   uint64                // messages lost because mailboxes were full
	undecodable    uint64                // messages from other nodes
	duplicates     uint64                // singletons and shards that were found to run twice
	roles          map[string]string     // that singletons need, by their names; a type of entities has one, too
	unbounded      bool                  // nothing limits what waits in all mailboxes
	remembered     []string              // types of entities that must always run
	blocked        []string              // actors that haven't returned from a message for long
	overloaded     []string              // actors whose messages wait for long, with their figures
	crashing       []string              // actors that fail again and again, with their errors
	journalErr     string                // why event-sourced actors can't use their store
	leaseWarning   string                // what maintenance a store of leases needs
	projections    []projection.Instance // without those of couriers
	outboxes       []courier.Status
	stranded       []courier.Stranded

	crashesByStore   bool // a store's failure explains all of crashing
	leasesInDatabase bool // the lease stores that fail are stores of package persistence

	refusals    overload.Episode // zero: nothing is refused
	bottlenecks []loadshed.Report

	parkedSagas, overdueSteps map[string]int // by the type of the sagas

	leaseStores, dataStores, reminderStores, singletons []string // that have a fault, with the reasons
	absent                                              []string // components that don't run where they should
	deletions                                           error    // why deletions of events wait
	feedBrokers, feedsStopped, feedsBehind              []string // likewise
	failingSagas, failingReminders, neverIdleEntities   []string // likewise
	routers, workers, producers                         []string // likewise
}

// factsOf returns the facts that need no history.
func factsOf(cl *cluster.Cluster) *facts {
	sys, view := cl.System(), cl.State()
	f := &facts{
		now: sys.Clock().Now(), checks: health.Of(cl).Latest(), config: cl.Config(), remote: cl.Remote().Stats(),
		leaveTimeout: sys.PhaseTimeout(actor.PhaseClusterLeave) + sys.PhaseTimeout(actor.PhaseClusterExiting),
		self:         cl.Self(), status: view.SelfMember().Status, members: view.Members(), unreachable: view.Unreachable(),
		process: processOf(os.ReadFile, sys.Memory()), certificates: certificatesOf(cl), database: dbusage.Latest(sys),
		diagnoses: diagnoses.Latest(sys), work: work{roles: map[string]string{}, outboxes: courier.Running(sys)},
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
	for _, l := range lease.Running(sys) {
		f.work.leaseWarning = cmp.Or(f.work.leaseWarning, l.StoreWarning)
	}
	board := condition.Of(sys)
	f.work.leaseStores, f.work.dataStores = faultsOf(board, condition.LeaseStoreDown), faultsOf(board, condition.DataStoreDown)
	f.work.leasesInDatabase = f.work.leaseStores != nil && !slices.ContainsFunc(f.work.leaseStores, func(fault string) bool {
		return !strings.Contains(fault, persistence.ErrUnavailable.Error()) && !strings.Contains(fault, persistence.ErrInDoubt.Error())
	})
	f.work.absent = faultsOf(board, condition.ComponentAbsent)
	f.work.reminderStores = faultsOf(board, condition.ReminderStoreDown)
	f.work.failingReminders = faultsOf(board, condition.RemindersFailing)
	f.work.singletons = faultsOf(board, condition.SingletonMissing)
	f.work.routers, f.work.producers = faultsOf(board, condition.RouterEmpty), faultsOf(board, condition.DeliveryStalled)
	f.work.feedBrokers, f.work.feedsStopped = faultsOf(board, condition.FeedSourceDown), faultsOf(board, condition.FeedStopped)
	f.work.workers = faultsOf(board, condition.WorkersFailing)
	f.work.neverIdleEntities = faultsOf(board, condition.EntitiesNeverIdle)
	f.work.feedsBehind = faultsOf(board, condition.FeedLagging)
	if gate, err := retention.Of(sys); err == nil {
		f.work.deletions = gate.Err()
	}
	for _, c := range singleton.Configs(sys) {
		f.work.roles[c.Name] = c.Role
	}
	if d, err := directory.Of(sys); err == nil {
		f.work.unreplicated = d.Unreplicated()
	}
	f.work.parkedSagas, f.work.overdueSteps = map[string]int{}, map[string]int{}
	for _, t := range saga.Types(sys) {
		s := t.Stats()
		f.work.parkedSagas[t.Name()], f.work.overdueSteps[t.Name()] = s.Parked, s.Overdue
		if s.Failing > 0 {
			f.work.failingSagas = append(f.work.failingSagas, fmt.Sprintf("%s (%d, last at %s)", t.Name(), s.Failing, excerpt(s.LastFailure)))
		}
	}
	for _, region := range sharding.Regions(sys) {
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

// joined reports whether the node knows a cluster. Until then, it can't judge the members.
func (f *facts) joined() bool { return len(f.members) > 0 }

func processOf(read func(string) ([]byte, error), memory actor.Memory) process {
	limits, _ := read("/proc/self/limits")
	groupMemory, _ := strconv.ParseInt(strings.TrimSpace(cgroup.Text(read, "memory.max")), 10, 64)
	return process{
		threads: runtime.GOMAXPROCS(0), processors: cgroup.Processors(cgroup.Text(read, "cpu.max")),
		memoryLimit: memory.Limit(), groupMemory: groupMemory, gcEnabled: gcEnabled(), openFiles: openFiles(string(limits)),
	}
}

func gcEnabled() bool {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return s[0].Value.Kind() != metrics.KindUint64 || s[0].Value.Uint64() != math.MaxUint64
}

// openFiles reads /proc/self/limits: how many files and connections the process may have
// open, or 0 if that is unknown.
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

// voters returns how many members with the role have a say in who survives.
func (f *facts) voters(role string) (n int) {
	for _, m := range f.members {
		if m.HasRole(role) && m.Status.IsUp() {
			n++
		}
	}
	return n
}

// downing returns the strategy with its role, and the times that are in force.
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
