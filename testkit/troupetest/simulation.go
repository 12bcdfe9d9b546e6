package troupetest

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// Simulation is a service in a simulated world. Make one with [Simulate].
type Simulation struct {
	world *simtest.World
	cfg   Config
	setup func(*troupe.Node) error

	db    *sql.DB
	stamp uint64 // highest cluster stamp among the epochs in the journal

	seeds   []string // addresses of all nodes
	stores  []string // addresses of the nodes that have a store
	running map[*simtest.Node]*troupe.Node
}

// Simulate prepares a service to run in the simulated world w. Each node that is added to it runs
// setup at every start. Events, reminders and projection offsets are stored in the world's
// database, and are subject to its faults. The seed fails if setup fails, or if a node stops with
// an error of its own. The simulator has no sockets, so troupe.Node.ServeConns closes its listener,
// and serves nothing.
func Simulate(w *simtest.World, setup func(n *troupe.Node) error, cfg ...Config) *Simulation {
	w.T().Helper()
	s := &Simulation{world: w, cfg: configOf(w.T(), cfg), setup: setup, running: map[*simtest.Node]*troupe.Node{}}
	s.db = s.cfg.openDB(w.T())
	w.OnAppend(func(a simtest.Appended) { s.stamp = max(s.stamp, a.Epoch.Cluster) })
	return s
}

// Add adds a node with the given roles. All nodes are seeds, and the first forms the cluster. With
// discovery through the database, any node with a store can form it, and those nodes are the seeds
// of the others. Add doesn't wait; see [simtest.World.AllUp].
func (s *Simulation) Add(name string, roles ...string) *simtest.Node {
	s.world.T().Helper()
	roles = slices.Concat(s.cfg.Settings.Cluster.Roles, s.cfg.Roles, roles)
	node := s.world.Node(name, simtest.Clustered{Roles: roles, Adjust: s.adjust, Open: s.open})
	s.seeds = append(s.seeds, node.Addr())
	if s.cfg.hasStore(roles...) {
		s.stores = append(s.stores, node.Addr())
	}
	return node
}

// seedsOf returns the addresses through which node joins.
func (s *Simulation) seedsOf(node *simtest.Node) []string {
	switch {
	case s.cfg.Settings.Cluster.Discovery != cluster.DiscoveryDatabase || len(s.stores) == 0:
		return slices.Clone(s.seeds)
	case slices.Contains(s.stores, node.Addr()):
		return []string{node.Addr()}
	}
	return slices.Clone(s.stores)
}

// Fleet adds size nodes with the given roles, named node1, node2 and so on. While a failure is
// being shrunk, it may add fewer nodes.
func (s *Simulation) Fleet(size int, roles ...string) (nodes []*simtest.Node) {
	s.world.T().Helper()
	for range s.world.Size(strings.Join(append([]string{"nodes"}, roles...), "-"), size) {
		nodes = append(nodes, s.Add(fmt.Sprint("node", len(s.seeds)+1), roles...))
	}
	return nodes
}

func (s *Simulation) adjust(node *simtest.Node, simulated *cluster.Config) {
	c := s.cfg.Settings.Cluster
	c.Listen, c.Advertise, c.Roles, c.Remote.Transport = simulated.Listen, "", simulated.Roles, simulated.Remote.Transport
	c.Seeds, c.Bootstrap, c.JoinLater, c.Membership.CreatedAfter = s.seedsOf(node), nil, true, int64(s.stamp)
	if !s.cfg.hasStore(c.Roles...) {
		c.Discovery = cluster.DiscoveryNone
	}
	*simulated = c
	if s.cfg.hasStore(c.Roles...) && c.Zone == "" && s.cfg.Settings.Store.Owner != troupe.None {
		// Simulations that share a world are separate clusters, so each needs an owner of its own.
		owner.SetRoll(node.System(), owner.Roll{Store: node.Store().Leases(), Owner: s.seeds[0]})
	}
}

func (s *Simulation) open(node *simtest.Node, cl *cluster.Cluster) error {
	store := node.Store()
	backend := troupe.Backend{Store: store, Reminders: store.Reminders(), Offsets: store.Offsets(), DB: s.db}
	if !s.cfg.hasStore(cl.Config().Roles...) {
		backend = troupe.Backend{}
	}
	n, err := troupe.Attach(cl, backend, s.cfg.Settings, s.setup)
	if err != nil {
		if !cl.System().Stopping() {
			s.world.Failf("node %v: %v", node, err)
		}
		return err
	}
	s.running[node] = n
	cl.System().Stopped().Notify(func() {
		if err := n.Err(); err != nil {
			s.world.Failf("node %v has failed: %v", node, err)
		}
	})
	return cl.JoinSeeds(s.seedsOf(node)...)
}

// Node returns the troupe.Node that was passed to setup in the current process of node. It returns
// nil if node isn't running, or if setup hasn't returned yet.
func (s *Simulation) Node(node *simtest.Node) *troupe.Node {
	if n := s.running[node]; n != nil && n.Cluster() == node.Cluster() {
		return n
	}
	return nil
}

// Request sends an HTTP request to a node, and runs the world until the response is complete or the
// process has died; see the function [Request]. Only the script may call it.
func (s *Simulation) Request(node *simtest.Node, method, target, body string) (r Response) {
	return s.request(node, nil, method, target, body)
}

func (s *Simulation) request(node *simtest.Node, header http.Header, method, target, body string) (r Response) {
	if n := s.Node(node); n != nil {
		node.Do(func() { r = request(context.Background(), n, header, method, target, body) })
	}
	return r
}

// Call sends an HTTP request as a simulated client, with its timeout and its retries; see
// [simtest.Call]. A status of 500 or more is returned with an error, so the client repeats the
// request.
func (s *Simulation) Call(c *simtest.Client, method, target, body string) (Response, error) {
	return s.call(c, nil, method, target, body)
}

func (s *Simulation) call(c *simtest.Client, header http.Header, method, target, body string) (Response, error) {
	line := strings.TrimSpace(method + " " + target + " " + body) // as the report of a failure shows it
	return simtest.Call(c, line, func(ctx context.Context, node *simtest.Node, _ string) (Response, error) {
		n := s.Node(node)
		if n == nil {
			return Response{}, fmt.Errorf("node %v doesn't run this service: %w; set Nodes of the client", node, simtest.ErrRefused)
		}
		r := request(ctx, n, header, method, target, body)
		if r.Status >= http.StatusInternalServerError {
			return r, fmt.Errorf("status %v", r)
		}
		return r, nil
	})
}
