package troupetest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// Node is a cluster of one node in memory. Make one with [Start].
type Node struct {
	// Node is the running node. [Node.Restart] replaces it.
	*troupe.Node

	t       testing.TB
	cfg     Config
	setup   func(*troupe.Node) error
	backend troupe.Backend
	created int64 // stamp of the latest cluster; the next one needs a later stamp
}

// memoryStore combines an in-memory journal with a lease store, as a real database store does.
type memoryStore struct {
	*persistence.Memory
	leases *lease.Memory
}

// Leases returns the store for entities with LeaseFailover.
func (s memoryStore) Leases() lease.Store { return s.leases }

const (
	address = "test:2551"
	// upWithin is how long Start waits for the node to become Up. It only guards against hangs,
	// because a single node is Up immediately.
	upWithin = time.Minute
)

// Start runs setup on a node that forms a cluster alone, and returns when the node is Up. The node
// logs to the test and stops when the test ends. The test fails if setup fails, if the node fails
// later, or if a message isn't registered.
//
// The node serves a listener that setup passes to troupe.Node.ServeConns, and closes it when it
// stops. setup may run more than once, so it should open the listener itself. Inside synctest.Test,
// a real socket would keep virtual time from advancing, so it is closed and not served; a listener
// in memory, such as one that returns the ends of [net.Pipe], works there too.
func Start(t testing.TB, setup func(n *troupe.Node) error, cfg ...Config) *Node {
	t.Helper()
	n := &Node{t: t, cfg: configOf(t, cfg), setup: setup}
	for _, role := range slices.Concat(n.cfg.Settings.Cluster.Roles, n.cfg.Roles) {
		if !n.cfg.hasStore(role) {
			n.tryWithoutStore(role)
		}
	}
	store := memoryStore{persistence.NewMemory(), lease.NewMemory()}
	n.backend = troupe.Backend{Store: store, Reminders: &reminder.Memory{}, Offsets: &projection.Memory{}, DB: n.cfg.openDB(t)}
	n.start()
	return n
}

// tryWithoutStore checks that the service's setup needs no store on a node that has only the given
// role. It starts and stops such a node, and fails the test if setup fails.
func (n *Node) tryWithoutStore(role string) {
	n.t.Helper()
	alone := &Node{t: n.t, cfg: n.cfg, setup: func(node *troupe.Node) error {
		if err := n.setup(node); err != nil {
			return fmt.Errorf("a node of the role %q, which isn't in Config.StoreRoles: %w", role, err)
		}
		return nil
	}}
	alone.cfg.Roles, alone.cfg.Settings.Cluster.Roles = []string{role}, nil
	alone.start()
	if err := alone.System().Stop(context.Background()); err != nil {
		n.t.Fatalf("stop the node of the role %q: %v", role, err)
	}
}

// Restart stops the node gracefully, and starts a new node on the same stores. It calls setup
// again.
func (n *Node) Restart() {
	n.t.Helper()
	if err := n.System().Stop(context.Background()); err != nil {
		n.t.Fatalf("stop the node: %v", err)
	}
	n.start()
}

// Request sends an HTTP request to the node; see the function [Request].
func (n *Node) Request(method, target, body string) Response {
	return Request(context.Background(), n.Node, method, target, body)
}

func (n *Node) start() {
	t, s := n.t, n.cfg.Settings
	t.Helper()
	if s.System.Logger == nil {
		s.System.Logger = testkit.Logger(t).Level(zerolog.InfoLevel)
	}
	if n.cfg.SkipIdlePolls && s.System.Clock == nil {
		s.System = access.Observe(s.System, newPollDelayer().observer())
	}
	sys := testkit.Start(t, testkit.Config{System: s.System, CheckRegistrations: true, Local: n.cfg.Local})
	c := &s.Cluster
	c.Listen, c.Advertise, c.Seeds, c.Bootstrap, c.JoinLater = address, address, nil, nil, true
	c.Discovery = cluster.DiscoveryNone
	c.Roles, c.Remote.Transport, c.Membership.CreatedAfter = slices.Concat(c.Roles, n.cfg.Roles), memnet.New().Node(address), n.created
	owner.SetJournalLeases(sys, lease.NewMemory()) // for settings with the strategy LeaseMajority
	cl, err := cluster.Open(sys, *c)
	if err != nil {
		t.Fatal(err)
	}
	if err := component.ExcludeListeners(sys, stopsVirtualTime); err != nil {
		t.Fatal(err)
	}
	node, err := troupe.Attach(cl, n.backend, s, n.setup)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Err(); err != nil {
			t.Errorf("the node has failed: %v", err)
		}
	})
	if err := cl.Join(cl.Self().Addr); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer sys.Clock().AfterFunc(upWithin, cancel).Stop()
	if err := sys.Wait(ctx, cl.Up()); err != nil {
		t.Fatalf("the node isn't Up: %v", cl.Ready())
	}
	n.Node, n.created = node, cl.State().Created
}

// stopsVirtualTime reports whether the caller runs inside synctest.Test, and l is a real socket.
// Virtual time doesn't advance while a goroutine waits for a socket, so the test would hang.
func stopsVirtualTime(l net.Listener) bool {
	// Only the clock inside synctest.Test has no monotonic reading for Round to remove.
	if now := time.Now(); now != now.Round(0) {
		return false
	}
	switch addr := l.Addr().(type) {
	case *net.TCPAddr:
		return addr.Port != 0
	case *net.UnixAddr:
		return true
	}
	return false
}
