package scenarios_test

import (
	"fmt"
	"go/token"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// sentJob records what has happened to a job.
type sentJob struct {
	from     *stall
	route    string
	lossless bool
	finished bool
	dropped  string // the reason of its dead letter
	shed     bool   // whether it was dropped because of a limit that the swarm set
}

// jobLog follows every job that is told. No job may be finished twice. Unless a node crashes, each
// job is finished or becomes a dead letter.
type jobLog struct {
	w       *simtest.World
	all     []sentJob // all[i] is the job with id i+1
	checked int       // number of jobs that are accounted for
	// formed is false until the cluster is complete for the first time. Until then a router may have no
	// routee, so no route is lossless.
	formed bool
	// unread is how many messages a node has refused without decoding them since the last check. Each may have been a job.
	unread int
}

// accept returns the id of a new job.
func (l *jobLog) accept(from *stall, route string, lossless bool) uint64 {
	l.all = append(l.all, sentJob{from: from, route: route, lossless: lossless && l.formed})
	return uint64(len(l.all))
}

func (l *jobLog) finish(n *simtest.Node, id uint64) {
	j := &l.all[id-1]
	if j.finished {
		l.w.Failf("job %d (%s) is finished a second time, on %v", id, j.route, n)
	}
	j.finished = true
}

// followDeadLetters subscribes a ref without an actor, which works until the end of the system.
func (l *jobLog) followDeadLetters(sys *actor.System) error {
	return actor.Subscribe[actor.DeadLetter](sys, sys.NewRef("/dead-jobs", l))
}

// Deliver implements actor.Handler.
func (l *jobLog) Deliver(event any, _ actor.PID) error {
	dead := event.(actor.DeadLetter)
	if _, ok := dead.Message.(remote.Undecodable); ok && dead.Reason == actor.DropOverloaded {
		l.unread++
	}
	if u, ok := dead.Message.(remote.Undecodable); ok && strings.HasPrefix(u.Name, "troupe.") {
		return nil // the node hasn't started that component yet, and protocols repeat their messages
	}
	if dead.Reason == actor.DropDecode || dead.Reason == actor.DropEncode {
		l.w.Failf("the releases don't understand each other: %T to %v: %v", dead.Message, dead.To, dead.Reason)
	}
	if dead.Reason == actor.DropOverBudget && isProtocolMessage(reflect.TypeOf(dead.Message)) {
		l.w.Failf("the limit for all mailboxes has dropped a message of the runtime: %T to %v", dead.Message, dead.To)
	}
	if id := jobIn(reflect.ValueOf(dead.Message)); id != 0 {
		l.drop(id, dead.Reason)
	}
	return nil
}

// isProtocolMessage reports whether only Troupe can send values of a type, and they carry no message of the application.
func isProtocolMessage(t reflect.Type) bool {
	if t == nil || t.Kind() != reflect.Struct || strings.HasSuffix(t.PkgPath(), "_test") || strings.Contains(t.PkgPath(), "/testkit/") {
		return false
	}
	carries := slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return f.Type == reflect.TypeFor[any]() })
	return t.PkgPath() != "" && !carries && (!token.IsExported(t.Name()) || strings.Contains(t.PkgPath(), "/internal/"))
}

// carrierPackages leaves out delivery and ddata, whose orders and elements have the type of a job.
var carrierPackages = regexp.MustCompile(`/(troupe|actor)/(singleton|receptionist|sharding|client)\b`)

// jobIn returns the id of a job, or of the job in a carrier between nodes, which a full mailbox drops as a whole. It
// returns 0 for other messages.
func jobIn(msg reflect.Value) uint64 {
	if msg.Kind() != reflect.Struct {
		return 0
	}
	if msg.Type().ConvertibleTo(reflect.TypeFor[jobFields]()) {
		return msg.FieldByName("ID").Uint()
	}
	if !carrierPackages.MatchString(msg.Type().PkgPath()) {
		return 0
	}
	for i := range msg.NumField() {
		if field := msg.Field(i); field.Kind() == reflect.Interface && field.Type().NumMethod() == 0 {
			return jobIn(field.Elem())
		}
	}
	return 0
}

func (l *jobLog) drop(id uint64, reason actor.DropReason) {
	j, swarm := &l.all[id-1], l.w.Swarm()
	j.dropped = reason.String()
	switch reason {
	case actor.DropMailboxFull:
		j.shed = swarm.MailboxMax > 0
	case actor.DropOverBudget, actor.DropOverloaded, actor.DropStashFull, actor.DropBufferFull:
		j.shed = swarm.MemoryLimit > 0
	}
}

// accounted returns the condition that each job so far is finished or, where its route or a limit allows that,
// counted as a dead letter.
func (l *jobLog) accounted() simtest.Cond {
	sent := len(l.all)
	return func() string {
		unread := l.unread
		for at := l.checked; at < sent; at++ {
			switch j := l.all[at]; {
			case j.finished || j.shed:
			case j.dropped == "" && unread > 0:
				unread--
			case j.dropped == "":
				return fmt.Sprintf("job %d (%s, from %v) is neither finished nor a dead letter", at+1, j.route, j.from.n)
			case j.lossless && j.from.running():
				return fmt.Sprintf("job %d (%s, from %v) is a dead letter: %s", at+1, j.route, j.from.n, j.dropped)
			}
		}
		l.checked, l.unread = max(l.checked, sent), 0
		return ""
	}
}

// excuse stops tracking the jobs sent so far, because a crash may have lost them.
func (l *jobLog) excuse() { l.checked = len(l.all) }

// resident is a running actor.
type resident struct {
	n     *simtest.Node
	uid   uint64
	id    string
	value int
}

// residents lists the running actors of one kind.
type residents []resident

func (r *residents) add(n *simtest.Node, id string, value int) {
	*r = append(*r, resident{n, n.UID(), id, value})
}

func (r *residents) remove(n *simtest.Node, id string) {
	*r = slices.DeleteFunc(*r, func(x resident) bool { return x.n == n && x.id == id })
}

// living returns the residents whose processes are alive.
func (r *residents) living() residents {
	*r = slices.DeleteFunc(*r, func(x resident) bool { return x.n.UID() != x.uid })
	return *r
}

// warmState is the state that the latest instance of an actor has, or had when it stopped.
type warmState struct {
	job        uint64
	due        bool   // whether the next instance must receive this state
	rebalanced bool   // the instance has stopped on a node that stays
	ended      string // where and when the instance has stopped
}

// inherited checks the state with which an instance starts: that of its direct predecessor, or none
// where the documentation allows a cold start.
func (m *market) inherited(n *simtest.Node, id string, got uint64) {
	want := m.states[id]
	due := want.due && !(want.rebalanced && m.coordinatorLeaves)
	if got != want.job && (got != 0 || due) {
		m.w.Failf("%s starts on %v with the state %d; its predecessor had %d %s", id, n, got, want.job, want.ended)
	}
	if got != 0 {
		m.warmStarts++
	}
	m.states[id] = warmState{job: got}
}

// ready is the condition that every member passes its readiness probe.
func (m *market) ready() string {
	for _, n := range m.members {
		if n.Cluster() == nil {
			return fmt.Sprintf("%v has no process", n)
		}
		if err := n.Cluster().Ready(); err != nil {
			return err.Error()
		}
		if n != m.lighthouse && !m.stalls[n].running() {
			return fmt.Sprintf("%v hasn't started its components", n)
		}
	}
	return ""
}

// replicated is the condition that every replica has the given elements.
func (m *market) replicated(kept []uint64) string {
	for _, n := range m.servers {
		for _, id := range kept {
			if !m.stalls[n].has(id) {
				return fmt.Sprintf("%v lacks the acknowledged element %d", n, id)
			}
		}
	}
	return ""
}

// remembered is the condition that the armed alarms run, and the passivated alarms don't.
func (m *market) remembered() string {
	for _, id := range slices.Sorted(maps.Keys(m.armed)) {
		runs := slices.ContainsFunc(m.alarms.living(), func(r resident) bool { return r.id == id })
		if runs != m.armed[id] {
			return fmt.Sprintf("alarm %s is armed: %t, and runs: %t", id, m.armed[id], runs)
		}
	}
	return ""
}

// swept is the condition that the daemon has all workers of one of the allowed counts. That no
// worker runs twice is checked at each start.
func (m *market) swept() string {
	workers := m.sweepers.living()
	if len(workers) == 0 || len(workers) != workers[0].value || !slices.Contains(m.sweeperCounts, len(workers)) {
		return fmt.Sprintf("the daemon has the workers %v; want one of the counts %v", workers, m.sweeperCounts)
	}
	return ""
}

// listed is the condition that every server finds exactly the services of the current back ends.
func (m *market) listed() string {
	want := map[uint64]bool{}
	for _, n := range m.backs {
		want[n.UID()] = true
	}
	for _, n := range m.servers {
		var found map[uint64]bool
		var err error
		n.Do(func() { found, err = m.stalls[n].services() })
		if err != nil || !maps.Equal(want, found) {
			return fmt.Sprintf("%v finds services on %v (%v); want %v", n, found, err, want)
		}
	}
	return ""
}

// weighted is the condition that the back ends host carts in proportion to their weights.
func (m *market) weighted() string {
	total := 0
	for _, n := range m.backs {
		total += m.weight[n]
	}
	for _, n := range m.backs {
		if got, want := len(m.stalls[n].carts.Shards()), cartShards*m.weight[n]/total; got != want {
			return fmt.Sprintf("%v hosts %d shards; want %d", n, got, want)
		}
	}
	return ""
}

// auditOrders requires that each order took effect at most once, and in the sequence in which its
// producer sent it.
func (m *market) auditOrders() {
	for b := range uint64(bookCount) {
		last := map[*simtest.Node]uint64{}
		for _, order := range bookedOrders(m.orders.w, bookID(b)) {
			from := m.orderedBy[order]
			require.Greater(m.w.T(), order, last[from], "%s has an order of %v twice or out of order", bookID(b), from)
			last[from] = order
		}
	}
}

// idle is the condition that nothing waits on a server but the iterator of its key.
func (m *market) idle() string {
	for _, n := range m.servers {
		if blocked := n.Resources().Blocked; blocked > 1 {
			return fmt.Sprintf("%d functions wait on %v", blocked, n)
		}
	}
	return ""
}
