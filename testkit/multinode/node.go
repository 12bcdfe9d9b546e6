package multinode

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
)

// nodeVariable is the environment variable through which Run passes an [identity], as JSON, to each
// node's process.
const nodeVariable = "TROUPE_MULTINODE_NODE"

// requestPrefix marks a line in a node's standard output as a request to the test's process, which
// replies on the node's standard input. Requests therefore need no network, and stay in order with
// the log output of the node's test.
const requestPrefix = "\x00multinode:"

// statusQuestion is the line that the test's process writes to a node's standard input to ask
// whether the node's test has failed. The node replies with opStatus, even while the test body is
// busy.
const statusQuestion = requestPrefix + opStatus + "\n"

// The operations of Node.
const (
	opBarrier   = "barrier"
	opListening = "listening"
	opFail      = "fail"
	opSkip      = "skip"
	opStatus    = "status" // a node's reply to statusQuestion; not acknowledged
)

// identity holds the parameters that the test's process passes to a node when it starts the node.
type identity struct {
	Test, Role string
	Restarted  bool
	Timeout    time.Duration
}

// InNode reports whether this process is a node that [Run] has started. TestMain can use it to skip
// work that only the test's own process needs, such as starting a database.
func InNode() bool { return os.Getenv(nodeVariable) != "" }

// Node represents the current process in the test body that is passed to [Run]. Any node may inject
// faults.
type Node struct {
	Control
	id    identity
	roles []string

	systemConfig  actor.Config
	clusterConfig cluster.Config
	system        *actor.System
	cluster       *cluster.Cluster

	mu      sync.Mutex // allows one request at a time
	out     *os.File
	in      *bufio.Reader
	answers chan string // replies from the test's process; closed when listen exits
	ending  atomic.Bool // set if the pending request is the test's final barrier
}

func runNode(t *testing.T, id identity, cfg Config, body func(*testing.T, *Node)) {
	n := &Node{id: id, roles: cfg.Roles, out: os.Stdout, in: bufio.NewReader(os.Stdin), answers: make(chan string)}
	n.Control = Control{t: t, do: n.send}
	go n.listen()
	defer func() {
		if cause := recover(); cause != nil {
			t.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
		switch {
		case t.Failed():
			n.call(opFail, 0)
		case t.Skipped():
			n.call(opSkip, 0)
		default:
			n.call(opBarrier, 0, endBarrier)
		}
	}()
	n.clusterConfig = cluster.Config{
		Listen: os.Getenv(listenVariable), Advertise: os.Getenv(advertiseVariable), Seeds: strings.Split(os.Getenv(seedsVariable), ","),
	}
	if cfg.Configure != nil {
		cfg.Configure(id.Role, &n.systemConfig, &n.clusterConfig)
	}
	body(t, n)
}

func (n *Node) send(r request) string {
	n.t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ending.Store(r.Op == opBarrier && r.Names[0] == endBarrier)
	answer, err := "", n.write(r)
	if err == nil {
		var listening bool
		answer, listening = <-n.answers
		if !listening {
			answer, err = n.in.ReadString('\n')
		}
	}
	if err != nil {
		n.t.Fatalf("multinode: the test's process doesn't answer: %v", err)
	}
	return strings.TrimSuffix(answer, "\n")
}

func (n *Node) write(r request) error {
	r.Failed = n.t.Failed()
	text, _ := json.Marshal(r) // strings and numbers always encode
	_, err := fmt.Fprintf(n.out, "%s%s\n", requestPrefix, text)
	return err
}

// listen reads replies and status queries from standard input. It returns after the reply to the
// final barrier, so that its goroutine doesn't outlive the node's test.
func (n *Node) listen() {
	defer close(n.answers)
	for {
		switch text, err := n.in.ReadString('\n'); {
		case err != nil:
			return
		case text == statusQuestion:
			_ = n.write(request{Op: opStatus}) // the test's process may have ended
		default:
			last := n.ending.Load()
			n.answers <- text
			if last {
				return
			}
		}
	}
}

// Role returns the role of this node.
func (n *Node) Role() string { return n.id.Role }

// Restarted reports whether this process was started by [Control.Restart]. A restarted node runs
// the test body from the beginning, and doesn't wait at barriers that the other nodes have already
// passed.
func (n *Node) Restarted() bool { return n.id.Restarted }

// RunOn calls f if this node has the role.
func (n *Node) RunOn(role string, f func()) {
	n.t.Helper()
	if !slices.Contains(n.roles, role) {
		n.t.Fatalf("multinode: %q is not among the roles %q", role, n.roles)
	}
	if role == n.id.Role {
		f()
	}
}

// Barrier waits until all nodes have reached the barrier of this name, except those that the test has
// killed, terminated or frozen. The test fails if a node reaches another barrier instead, or doesn't
// arrive within [Config.Timeout] after the first.
func (n *Node) Barrier(name string) {
	n.t.Helper()
	if name == endBarrier {
		n.t.Fatal("multinode: the name of a barrier is empty: say what the nodes have done, as in \"joined\"")
	}
	n.call(opBarrier, 0, name)
}

// ClusterConfig returns this node's cluster settings, and makes the test's network accept
// connections to the node's address. Use it in a test body that starts the cluster member itself
// instead of calling [Node.Join].
func (n *Node) ClusterConfig() cluster.Config {
	n.t.Helper()
	n.call(opListening, 0)
	return n.clusterConfig
}

// System returns the actor system of this node, which starts with the first call and stops with the
// test. Register message types on it before [Node.Join].
func (n *Node) System() *actor.System {
	n.t.Helper()
	if n.system != nil {
		return n.system
	}
	system, err := actor.NewSystem("multinode", n.systemConfig)
	if err != nil {
		n.t.Fatalf("multinode: %v", err)
	}
	n.system = system
	terminated, finished := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(terminated, syscall.SIGTERM)
	go func() {
		select {
		case <-terminated:
			_ = system.Stop(context.Background()) // the test's process bounds the wait
			self, _ := os.FindProcess(os.Getpid())
			_ = self.Kill()
		case <-finished:
		}
	}()
	n.t.Cleanup(func() {
		signal.Stop(terminated)
		close(finished)
		if n.cluster != nil { // leaving would wait for the nodes that the test has killed
			_ = n.cluster.Down(n.cluster.Self().Addr) // the node may no longer be a member
		}
		ctx, cancel := context.WithTimeout(context.Background(), n.id.Timeout/2)
		defer cancel()
		err := system.Stop(ctx)
		if ctx.Err() != nil {
			n.t.Errorf("multinode: the actor system doesn't stop: %v", err)
		}
	})
	return system
}

// Join makes [Node.System] a member of the cluster, and waits until this node is Up.
func (n *Node) Join() *cluster.Cluster {
	n.t.Helper()
	if n.cluster == nil {
		ctx, cancel := context.WithTimeout(context.Background(), n.id.Timeout)
		defer cancel()
		joined, err := cluster.Start(ctx, n.System(), n.ClusterConfig())
		if err != nil {
			n.t.Fatalf("multinode: join: %v", err)
		}
		n.cluster = joined
	}
	return n.cluster
}

// AwaitMembers joins if this node hasn't, and waits until it sees exactly these roles as members, all
// Up and reachable. Without arguments it waits for all roles.
func (n *Node) AwaitMembers(roles ...string) {
	n.t.Helper()
	if len(roles) == 0 {
		roles = n.roles
	}
	want := map[string]bool{}
	for _, role := range roles {
		want[n.Addr(role)] = true
	}
	cl := n.Join()
	for end := time.Now().Add(n.id.Timeout); ; time.Sleep(10 * time.Millisecond) {
		view := cl.State()
		members := view.Members()
		if len(members) == len(want) && len(view.Unreachable()) == 0 &&
			!slices.ContainsFunc(members, func(m membership.Member) bool { return m.Status != membership.Up || !want[m.Addr] }) {
			return
		}
		if err := cl.Err(); err != nil {
			n.t.Fatalf("multinode: waiting for the members %q: %v", roles, err)
		}
		if time.Now().After(end) {
			n.t.Fatalf("multinode: the members are not %q after %v: %v, of which %v are unreachable", roles, n.id.Timeout, members, view.Unreachable())
		}
	}
}
