package doctor

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/cgroup"
	"github.com/troupe-go/troupe/internal/directory"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// facts are what the rules judge.
type facts struct {
	now          time.Time
	ready        error          // why the node isn't ready
	config       cluster.Config // in force
	self         membership.Node
	members      []membership.Member
	unreachable  []membership.Member // members that can't be reached
	remote       remote.Stats
	process      process
	work         work
	leaveTimeout time.Duration // how long this node waits for the others when it leaves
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

// work is what the node does.
type work struct {
	unreplicated   string            // a topic or service that is used without the cluster's receptionist
	waiting, stuck map[string]int    // messages that wait for entities, and shards that can't be stopped, by type
	mailboxDrops   uint64            // messages lost because mailboxes were full
	duplicates     uint64            // singletons and shards that were found to run twice
	roles          map[string]string // that singletons need, by their names; a type of entities has one, too
	unbounded      bool              // nothing limits what waits in all mailboxes
	remembered     []string          // types of entities that must always run
	blocked        []string          // actors that haven't returned from a message for long
}

func factsOf(cl *cluster.Cluster) *facts {
	sys := cl.System()
	f := &facts{
		now: sys.Clock().Now(), ready: cl.Ready(), config: cl.Config(), remote: cl.Remote().Stats(),
		leaveTimeout: sys.PhaseTimeout(actor.PhaseClusterLeave) + sys.PhaseTimeout(actor.PhaseClusterExiting),
		self:         cl.Self(), members: cl.Members(), unreachable: cl.State().Unreachable(),
		process: processOf(os.ReadFile, sys.Memory()),
		work: work{
			waiting: map[string]int{}, stuck: map[string]int{}, duplicates: cl.Audit().Found(),
			mailboxDrops: sys.Dropped(actor.DropMailboxFull) + sys.Dropped(actor.DropOverBudget),
		},
	}
	most := sys.Config().MailboxBytes
	f.work.unbounded = most < 0 || most == 0 && sys.Memory().Limit() == 0
	f.work.roles = map[string]string{}
	asked, cancel := context.WithCancel(context.Background())
	cancel() // only their roles matter here, not where they are
	for _, i := range singleton.Instances(asked, sys) {
		f.work.roles[i.Name] = i.Role
	}
	if b, err := blockedOf(sys); err == nil { // it fails only when the system has stopped
		f.work.blocked = b.paths(f.now)
	}
	if d, err := directory.Of(sys); err == nil {
		f.work.unreplicated = d.Unreplicated()
	}
	for _, region := range sharding.Regions(sys) {
		s := region.Stats()
		if region.Config().Remember != nil {
			f.work.remembered = append(f.work.remembered, region.Name())
		}
		f.work.waiting[region.Name()], f.work.stuck[region.Name()] = s.Waiting, int(s.ShardsStuck)
	}
	return f
}

func processOf(read func(string) ([]byte, error), memory actor.Memory) process {
	limits, _ := read("/proc/self/limits")
	groupMemory, _ := strconv.ParseInt(strings.TrimSpace(cgroup.Text(read, "memory.max")), 10, 64)
	return process{
		threads: runtime.GOMAXPROCS(0), processors: cgroup.Processors(cgroup.Text(read, "cpu.max")),
		memoryLimit: memory.Limit(), groupMemory: groupMemory, gcEnabled: gcEnabled(), openFiles: openFiles(string(limits)),
	}
}

// gcEnabled reports whether GOGC is on.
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
