package multinode

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-go/troupe/internal/testing/ports"
)

// Cluster manages the child processes of one test and the network between them. The test uses it to
// start programs and to inject faults from outside.
type Cluster struct {
	Control
	cfg      Config
	events   *stream
	reported sync.Once
	closers  []func() // cleanup functions, which close runs in reverse order

	env      []variable
	ports    map[route]string  // address of each named port, keyed by {role, port name}
	services map[string]string // address of each external service, by name
	relays   map[route]*relay  // proxies to external services, keyed by {role, service}
	shapes   shapes
	// conducted is set if [Run] started the processes, rather than the test with [Cluster.Start].
	conducted bool

	// netMu serialises changes to the network, which are made both by the test and by the
	// goroutines that wait for processes to exit.
	netMu     sync.Mutex
	net       network             // network between the roles; nil after cleanup
	listeners map[string]*Process // latest process to accept connections for each role

	mu        sync.Mutex
	processes []*Process // every process started so far, in order
}

// variable is an environment variable set by [Cluster.Setenv]. It applies to the processes listed
// in names, or to all processes if names is empty.
type variable struct {
	text  string
	names []string
}

// New sets up the addresses and the network for a test, but starts no process. The network and all
// processes that are started later are shut down when the test ends.
func New(t testing.TB, cfg Config) *Cluster {
	t.Helper()
	if os.Getenv(mainVariable) != "" {
		t.Fatal("multinode: this process should run the program, not the tests: call multinode.Main in TestMain")
	}
	if err := cfg.validate(); err != nil {
		t.Fatalf("multinode: %v", err)
	}
	cfg.Timeout, cfg.Roles = cmp.Or(cfg.Timeout, time.Minute), slices.Clone(cfg.Roles)
	c := &Cluster{cfg: cfg, events: newStream("(test)"), ports: map[route]string{}, services: map[string]string{}, relays: map[route]*relay{}}
	c.Control, c.listeners = Control{t: t, do: c.execute}, map[string]*Process{}
	t.Cleanup(c.close)
	c.watchDeadline()
	if cfg.Namespaces {
		if n, err := newNamespaces(cfg.Roles, c.reserve); err != nil {
			t.Logf("multinode: using proxies, because namespaces aren't available: %v", err)
		} else {
			c.net = n
		}
	}
	if c.net == nil {
		c.net = newProxies(cfg.Roles, c.reserve)
	}
	if cfg.Setup != nil {
		cfg.Setup(c)
	}
	return c
}

// UsesNamespaces reports whether the roles have network namespaces; see [Config.Namespaces].
func (c *Cluster) UsesNamespaces() bool {
	_, ok := c.net.(*namespaces)
	return ok
}

// FreeAddr returns a "host:port" on the loopback interface that no other test gets while this test
// runs. No faults apply to it, and it is outside of the roles' namespaces.
func (c *Cluster) FreeAddr() string {
	c.t.Helper()
	return hostPort(loopback, c.reserve())
}

func (c *Cluster) reserve() int {
	c.t.Helper()
	port, release, err := ports.Reserve()
	c.check(err)
	c.closers = append(c.closers, release)
	return port
}

func (c *Cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("multinode: %v", err)
	}
}

// Setenv sets an environment variable for processes that start after the call. If names are given,
// it applies only to the processes with those names.
func (c *Cluster) Setenv(key, value string, names ...string) {
	c.env = append(c.env, variable{key + "=" + value, slices.Clone(names)})
}

// Start starts a process, and doesn't wait until it is ready. The name may be used again after the
// process has ended, for another program too.
//
// If the name is a role, the process is on the role's host, and gets its addresses in the variables
// that packages troupe and config read: TROUPE_CLUSTER_LISTEN, TROUPE_CLUSTER_ADVERTISE,
// TROUPE_CLUSTER_SEEDS, TROUPE_HTTP_LISTEN (the [Control.Port] "http") and TROUPE_MANAGEMENT_LISTEN
// (the port "management"). A process with any other name is outside of the network, like the test
// itself. An empty TROUPE_CLUSTER_SEEDS in Program.Env removes the seeds.
func (c *Cluster) Start(name string, program Program) *Process {
	c.t.Helper()
	p := c.start(name, program, func(p *Process, text string) { p.stdout.add(text) })
	if c.isRole(name) {
		c.setListening(p)
	}
	return p
}

func (c *Cluster) start(name string, program Program, onLine func(*Process, string)) *Process {
	c.t.Helper()
	label := name
	if earlier := c.named(name); len(earlier) > 0 {
		last := earlier[len(earlier)-1]
		if last.running() {
			c.t.Fatalf("multinode: %s still runs: end it first, or choose another name", last.label)
		}
		last.Kill() // its descendants may hold its ports
		label = fmt.Sprintf("%s#%d", name, len(earlier)+1)
	}
	cmd, err := program.command(c.environment(name))
	c.check(err)
	p := &Process{t: c.t, timeout: c.cfg.Timeout, name: name, label: label, program: program, events: c.events, stdout: newStream(label), stderr: newStream(label)}
	start := func() error {
		return p.start(cmd, func(text string) { onLine(p, text) }, func() { c.stopListening(p) })
	}
	c.events.add("start " + label)
	if c.isRole(name) {
		err = c.net.within(name, func() error {
			err := start()
			if err == nil {
				c.net.started(name, p)
			}
			return err
		})
	} else {
		err = start()
	}
	if err != nil {
		c.t.Fatalf("multinode: start %s: %v", label, err)
	}
	c.mu.Lock()
	c.processes = append(c.processes, p)
	c.mu.Unlock()
	// Cleanups run in reverse order. Registering this one here kills the process before the removal
	// of anything that the test created for it, such as a folder or a database.
	c.t.Cleanup(func() {
		c.reportFailure()
		p.Kill()
	})
	return p
}

func (c *Cluster) environment(name string) (env []string) {
	if c.isRole(name) {
		var seeds []string
		for _, role := range c.cfg.Roles {
			_, addr := c.net.addrs(role)
			seeds = append(seeds, addr)
		}
		listen, advertise := c.net.addrs(name)
		env = []string{
			listenVariable + "=" + listen, advertiseVariable + "=" + advertise, seedsVariable + "=" + strings.Join(seeds, ","),
			"TROUPE_HTTP_LISTEN=" + c.port(route{name, "http"}), "TROUPE_MANAGEMENT_LISTEN=" + c.port(route{name, "management"}),
		}
	}
	for _, v := range c.env {
		if len(v.names) == 0 || slices.Contains(v.names, name) {
			env = append(env, v.text)
		}
	}
	return env
}

// The environment variables that pass a role's cluster addresses to its process.
const (
	listenVariable    = "TROUPE_CLUSTER_LISTEN"
	advertiseVariable = "TROUPE_CLUSTER_ADVERTISE"
	seedsVariable     = "TROUPE_CLUSTER_SEEDS"
)

// setListening makes the network accept connections for the role of p, until p exits.
func (c *Cluster) setListening(p *Process) {
	c.t.Helper()
	c.netMu.Lock()
	defer c.netMu.Unlock()
	select {
	case <-p.exited: // stopListening may have run already, and nothing would close the port
	default:
		c.listeners[p.name] = p
		c.check(c.net.setListening(p.name, true))
	}
}

// stopListening makes the network refuse connections for the role of p, which has exited.
func (c *Cluster) stopListening(p *Process) {
	c.netMu.Lock()
	defer c.netMu.Unlock()
	if c.net != nil && c.listeners[p.name] == p {
		_ = c.net.setListening(p.name, false) // closing a port doesn't fail
	}
}

// Process returns the process that was last started under a name.
func (c *Cluster) Process(name string) *Process {
	c.t.Helper()
	all := c.named(name)
	if len(all) == 0 {
		c.t.Fatalf("multinode: no process %q has been started", name)
	}
	return all[len(all)-1]
}

func (c *Cluster) all() []*Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.processes)
}

func (c *Cluster) named(name string) []*Process {
	return slices.DeleteFunc(c.all(), func(p *Process) bool { return p.name != name })
}

func (c *Cluster) isRole(name string) bool { return slices.Contains(c.cfg.Roles, name) }

// reportFailure logs the output of all processes, and the goroutines of those that may hang, if the
// test has failed. It does so at most once.
func (c *Cluster) reportFailure() {
	if all := c.all(); len(all) > 0 && (c.t.Failed() || panicking()) {
		c.reported.Do(func() {
			fmt.Fprint(c.t.Output(), mergedLog(c.events, all), dumpGoroutines(suspects(all, !c.conducted)))
		})
	}
}

// watchDeadline arranges for the failure report to be printed shortly before go test's timeout
// expires. The timeout itself would run no cleanup, and would discard what the test has logged.
func (c *Cluster) watchDeadline() {
	timed, ok := c.t.(interface{ Deadline() (time.Time, bool) })
	if !ok {
		return
	}
	deadline, ok := timed.Deadline()
	if !ok {
		return
	}
	left := time.Until(deadline)
	timer := time.AfterFunc(left-min(left/4, dumpTimeout+time.Second), func() {
		c.reported.Do(func() {
			all := c.all()
			c.t.Errorf("multinode: the timeout of go test is about to expire")
			fmt.Fprintf(os.Stderr, "multinode: %s is about to time out; %s", c.t.Name(), mergedLog(c.events, all))
			fmt.Fprint(os.Stderr, dumpGoroutines(suspects(all, true)))
		})
	})
	c.closers = append(c.closers, func() {
		timer.Stop()
		c.reported.Do(func() {}) // waits for a report that has begun, and prevents a later one
	})
}

func (c *Cluster) close() {
	c.reportFailure()
	c.netMu.Lock()
	network := c.net
	c.net = nil
	c.netMu.Unlock()
	for _, r := range c.relays {
		r.close()
	}
	if network != nil {
		network.close()
	}
	for _, closer := range slices.Backward(c.closers) {
		closer()
	}
}
