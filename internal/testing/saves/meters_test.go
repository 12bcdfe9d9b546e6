package saves_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// order is the only message of a meter. The answer is the meter's reading afterwards.
type order struct {
	actor.Returns[reading]
	Add            int
	Delete, Panics bool
	Passivate      bool
	Announces      bool          // records the total in town.announced once it is safe
	After          time.Duration // how long background work takes before the order is carried out
}

type reading struct {
	Total int
	Host  string
}

type dial struct{ Total int }

// meter is an entity that adds numbers up.
type meter struct {
	state dial
	town  *town
}

func (m *meter) WarmState() handoff.State { return handoff.Of(&m.state) }

func (m *meter) Receive(ctx *actor.Context, o order) {
	if o.After > 0 {
		sys := ctx.System()
		actor.Go(ctx, func(c context.Context) (any, error) { return nil, await.Sleep(c, sys, o.After) }, func(any, error) { m.carryOut(ctx, o) })
	} else {
		m.carryOut(ctx, o)
	}
}

func (m *meter) carryOut(ctx *actor.Context, o order) {
	m.state.Total += o.Add
	total := m.state.Total
	switch {
	case o.Panics:
		panic("the meter is broken")
	case o.Delete:
		sharding.Delete(ctx)
	case o.Passivate:
		sharding.Passivate(ctx)
	case o.Announces:
		sharding.WhenSafe(ctx, func() { m.town.announced = append(m.town.announced, total) })
	}
	actor.Reply(ctx, o, reading{m.state.Total, ctx.System().Addr()})
}

// table is a program's own store, behind an unreliable network.
type table struct {
	service *simtest.Service[statement, row]
	rows    map[string]row
	writes  int
	// before and after run on the host around each call, and may replace its result by an error.
	before, after func(context.Context, *actor.System, statement) error
}

type row struct {
	total, version int
	exists         bool
}

type statement struct {
	id       string
	isSave   bool
	replaces string
	row      row
}

func (r row) versionText() string {
	if r.version == 0 {
		return ""
	}
	return strconv.Itoa(r.version)
}

func (t *table) serve(s statement) (row, error) {
	old := t.rows[s.id]
	if !s.isSave {
		return old, nil
	}
	if s.replaces != old.versionText() {
		return row{}, sharding.ErrConflict
	}
	s.row.version = old.version + 1
	t.rows[s.id] = s.row
	t.writes++
	return s.row, nil
}

// connection is one host's access to the table.
type connection struct {
	*table
	sys *actor.System
}

func (c connection) call(ctx context.Context, s statement) (r row, err error) {
	if c.before != nil {
		err = c.before(ctx, c.sys, s)
	}
	if err == nil {
		r, err = c.service.Call(ctx, s)
	}
	if err == nil && c.after != nil {
		err = c.after(ctx, c.sys, s)
	}
	return r, err
}

func (c connection) Load(ctx context.Context, id string) (*dial, string, error) {
	r, err := c.call(ctx, statement{id: id})
	if !r.exists {
		return nil, r.versionText(), err
	}
	return &dial{r.total}, r.versionText(), err
}

func (c connection) Save(ctx context.Context, id string, state *dial, version string) (string, error) {
	s := statement{id: id, isSave: true, replaces: version}
	if state != nil {
		s.row = row{total: state.Total, exists: true}
	}
	r, err := c.call(ctx, s)
	return r.versionText(), err
}

// mode is a combination of a store and the setting Backups.
type mode struct {
	name    string
	inTable bool
	backups int
}

var (
	inTable, inTableWithBackups       = mode{"table", true, 0}, mode{"table with backups", true, 1}
	inDatabase, inDatabaseWithBackups = mode{"database", false, 0}, mode{"database with backups", false, 1}
	tables, allModes                  = []mode{inTable, inTableWithBackups}, []mode{inTable, inTableWithBackups, inDatabase, inDatabaseWithBackups}
)

// town is a cluster of hosts of meters, and one node that only sends.
type town struct {
	*simtest.World
	mode
	config    sharding.Config[order]
	initial   dial // what the factory returns
	table     *table
	sim       *troupetest.Simulation
	office    *simtest.Node
	hosts     []*simtest.Node
	meters    map[*troupe.Node]*troupe.Entities[order]
	announced []int
	// extend, unless it is nil, runs in the setup of each node, before the meters start with the config c.
	extend func(n *troupe.Node, c *sharding.Config[order])
	// These default to the actor meter and its state.
	factory  func(*troupe.Entity) actor.Receiver[order]
	dialType codec.Registration
}

// withoutSave is the role of hosts that lack the setting.
const withoutSave = "unsaved"

func inTown(t *testing.T, seeds int, modes []mode, script func(w *town)) {
	for _, m := range modes {
		t.Run(m.name, func(t *testing.T) {
			simtest.Run(t, seeds, func(world *simtest.World) {
				world.StaysBusy()
				w := &town{World: world, mode: m, table: &table{rows: map[string]row{}}, meters: map[*troupe.Node]*troupe.Entities[order]{}}
				w.table.service = simtest.NewService(world, "table", w.table.serve)
				w.config = sharding.Config[order]{Role: "host", Shards: 6, Backups: m.backups}
				w.factory = func(*troupe.Entity) actor.Receiver[order] { return &meter{w.initial, w} }
				w.dialType = troupe.Named[dial]("Dial")
				w.sim = troupetest.Simulate(world, w.setUp)
				script(w)
			})
		})
	}
}

func (w *town) setUp(n *troupe.Node) (err error) {
	if err := n.Register(troupe.Named[order]("Order"), troupe.Named[reading]("Reading"), w.dialType); err != nil {
		return err
	}
	c := w.config
	switch {
	case n.HasRole(withoutSave):
	case w.inTable:
		c.Save = sharding.In(connection{w.table, n.System()})
	default:
		c.Save = troupe.InDatabase
	}
	if w.extend != nil {
		w.extend(n, &c)
	}
	w.meters[n], err = troupe.Sharded(n, "meter", w.factory, c)
	return err
}

func (w *town) open(hosts int, roles ...string) {
	w.office = w.sim.Add("office", "office")
	for range hosts {
		w.addHost(roles...)
	}
	w.settle()
}

func (w *town) addHost(roles ...string) {
	w.hosts = append(w.hosts, w.sim.Add(fmt.Sprint("host", len(w.hosts)+1), append(roles, "host")...))
}

// settle waits until the running nodes are Up, and the hosts know each other's settings.
func (w *town) settle() {
	alive := slices.DeleteFunc(slices.Clone(w.Nodes()), func(n *simtest.Node) bool { return !n.Alive() })
	w.Until("the nodes are Up", 3*time.Minute, w.AllUp(alive...))
	w.Run(3 * time.Second)
}

func (w *town) stop(nodes ...*simtest.Node) {
	var stopped []simtest.Cond
	for _, n := range nodes {
		stopped = append(stopped, w.Stop(n))
	}
	for _, s := range stopped {
		w.Until("a host has stopped", 3*time.Minute, s)
	}
}

// replaceHosts performs a rolling update.
func (w *town) replaceHosts(roles ...string) {
	for _, old := range slices.Clone(w.hosts) {
		if old.Alive() {
			w.addHost(roles...)
			w.settle()
			w.stop(old)
		}
	}
}

// blackOut kills all nodes, and starts them again.
func (w *town) blackOut() {
	for _, n := range w.Nodes() {
		w.Crash(n)
	}
	w.Run(time.Second)
	for _, n := range w.Nodes() {
		w.Restart(n)
	}
	w.settle()
}

func (w *town) outage(d time.Duration) {
	if w.inTable {
		w.table.service.Outage(d)
	} else {
		w.Outage(d)
	}
}

func (w *town) metersOf(n *simtest.Node) *troupe.Entities[order] { return w.meters[w.sim.Node(n)] }

func (w *town) ref(id string) actor.Ref[order] { return w.metersOf(w.office).Ref(id) }

func (w *town) ask(id string, o order) (r reading, err error) {
	w.office.Do(func() { r, err = actor.Ask(context.Background(), w.ref(id), o) })
	return r, err
}

func (w *town) tell(id string, o order) { w.office.Do(func() { w.ref(id).Tell(o) }) }

// must sends an order that has to succeed, and returns the meter's host.
func (w *town) must(id string, o order) *simtest.Node {
	r, err := w.ask(id, o)
	if err != nil {
		w.Failf("%+v for %s: %v", o, id, err)
	}
	return w.hosts[slices.IndexFunc(w.hosts, func(n *simtest.Node) bool { return n.Addr() == r.Host })]
}

// read repeats its request until the meter has recovered from any fault.
func (w *town) read(id string) int {
	for attempt := 1; ; attempt++ {
		r, err := w.ask(id, order{})
		if err == nil {
			return r.Total
		}
		if attempt == 30 {
			w.Failf("read %s: %v", id, err)
		}
		w.Run(time.Second)
	}
}

func (w *town) expect(id string, want int) {
	if got := w.read(id); got != want {
		w.Failf("%s reads %d, want %d", id, got, want)
	}
}

func (w *town) require(holds bool, format string, args ...any) {
	if !holds {
		w.Failf(format, args...)
	}
}

// dropped returns the number of states that the running hosts have given up.
func (w *town) dropped() (sum uint64) {
	for _, n := range w.hosts {
		if n.Alive() {
			n.Do(func() { sum += w.metersOf(n).Stats().Save.Dropped })
		}
	}
	return sum
}

// addToAll adds 1 to each of some meters, from 50 callers.
func (w *town) addToAll(meters int) {
	const callers = 50
	busy, failures := callers, 0
	for first := range callers {
		w.office.Go(func() {
			for i := first; i < meters; i += callers {
				if _, err := actor.Ask(context.Background(), w.ref(strconv.Itoa(i)), order{Add: 1}); err != nil {
					failures++
				}
			}
			busy--
		})
	}
	w.Until("all meters have answered", 3*time.Minute, simtest.That(func() bool { return busy == 0 }))
	w.require(failures == 0, "%d orders have failed", failures)
}
