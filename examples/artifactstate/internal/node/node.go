package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clustermetrics"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/cluster/podcost"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/artifact"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/httpapi"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
)

// ErrRemoved: the node was removed from the cluster, or replaced as the owner of
// its entities. A new process can join as a new member.
var ErrRemoved = errors.New("removed from the cluster")

const (
	// systemName is the name of the actor systems, and so of the cluster.
	systemName = "artifactstate"
	// entityName is the type of the entities, and the kind in their persistence ids.
	entityName = "artifactstate"
	// snapshotEvery keeps recoveries short for pairs that change often.
	snapshotEvery = 200
	// rebalanceEvery is short, so that a node soon gets its share of the shards and people
	// can watch it.
	rebalanceEvery = 2 * time.Second
	// stopWithin limits all phases of the shutdown together, apart from the wait for HTTP.
	stopWithin = 30 * time.Second
	// unbindMargin is how long the shutdown of HTTP may take, in addition to the configured
	// waits.
	unbindMargin = 5 * time.Second
)

// running is a running node.
type running struct {
	config   Config
	sys      *actor.System
	cluster  *cluster.Cluster
	store    Store      // nil on endpoints
	stamp    uint64     // the newest cluster that the store had seen when the node started
	stores   stores     // of all entity nodes
	fenced   chan error // receives the refusal of a write because of its epoch
	entities *entities
	stats    actor.Ref[toCollector] // set before entities start
	server   *httpapi.Server        // nil without HTTP
	serving  <-chan error
}

// Run runs a node: it joins, works until ctx ends, and leaves. It returns nil if the node
// left, an error that wraps ErrRemoved if a new process should take its place, and another
// error if the node couldn't start.
func Run(ctx context.Context, config Config) (err error) {
	if err := config.Validate(); err != nil {
		return err
	}
	n := &running{config: config, entities: newEntities(), fenced: make(chan error, 1)}
	config.Log.Info().Int("pid", os.Getpid()).Str("role", config.Role).Str("version", config.Version).Str("listen", config.Listen).Strs("seeds", config.Seeds).Msg("starting")
	if config.Role == RoleEntity {
		if n.store, err = OpenData(ctx, config.Data, config.origin(), config.TakeOverFrom, config.Log); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, n.store.Close()) }()
		if n.stamp, err = n.store.Stamp(ctx); err != nil {
			return err
		}
	}
	if err := n.open(); err != nil {
		return err
	}
	working := n.work(ctx)
	// This also waits for writes in progress, because the store is closed afterwards.
	stopped, cancel := context.WithTimeout(context.Background(), config.StopsWithin())
	defer cancel()
	return n.verdict(working, n.sys.Stop(stopped))
}

// open starts the system, HTTP and the connection to the cluster, in this order: if a port
// is taken, the node must fail before other nodes hear of it.
func (n *running) open() error {
	registry := codec.NewRegistry()
	if err := errors.Join(artifact.Register(registry), registerStore(registry), registerStats(registry), sharding.Register(registry)); err != nil {
		return err
	}
	var tracer actor.Tracer
	if n.config.Traces != nil {
		tracer = oteltroupe.NewTracer(n.config.Traces)
	}
	var err error
	n.sys, err = actor.NewSystem(systemName, config.Or(actor.Config{
		Logger: &n.config.Log, Registry: registry, Tracer: tracer,
		// Shutting down HTTP takes the pause, and then as long as the slowest request.
		Shutdown: map[actor.Phase]actor.PhaseConfig{
			actor.PhaseServiceUnbind: {Timeout: n.config.Drain + n.config.AskTimeout + unbindMargin},
		},
	}, n.config.Settings.System))
	if err != nil {
		return err
	}
	if n.config.HTTP != "" {
		api := httpapi.New(httpapi.Config{
			Entities: n.entities, AskTimeout: n.config.AskTimeout, Drain: n.config.Drain, Ready: n.ready, Members: n.members, Stats: n.askStats, Traces: n.config.Traces, Log: n.config.Log,
		})
		if n.server, err = httpapi.Listen(n.config.HTTP, api); err == nil {
			err = n.sys.OnStop(actor.PhaseServiceUnbind, "stop HTTP", n.server.Shutdown)
		}
	}
	if err == nil {
		err = n.join()
	}
	if err != nil {
		return errors.Join(err, n.sys.Stop(context.Background()))
	}
	if n.server != nil {
		n.serving = n.server.Start()
	}
	return nil
}

// join begins to join the cluster. If the node has a store, it passes on the newest stamp
// in it. A cluster that this node forms then has newer epochs than all earlier ones,
// whatever its clock says. A node with a different journal is refused.
func (n *running) join() (err error) {
	var members membership.Config
	if n.store != nil {
		members.CreatedAfter = int64(min(n.stamp, math.MaxInt64))
		members.Settings = []membership.Setting{{Key: settingJournal, Value: n.store.ID()}}
		if _, err := actor.SpawnTyped(n.sys, storeName, func() actor.Receiver[storeQuery] { return storeActor{n.store} }); err != nil {
			return err
		}
	}
	n.cluster, err = cluster.Open(n.sys, config.Or(cluster.Config{
		Listen: n.config.Listen, Seeds: n.config.Seeds, Roles: []string{n.config.Role}, Remote: n.config.Remote, Membership: members,
		Bootstrap: n.config.Bootstrap, AppVersion: n.config.Version,
	}, n.config.Settings.Cluster))
	if err == nil {
		_, err = clustermetrics.Start(n.cluster, clustermetrics.Config{}) // the dashboards show how busy the nodes are
	}
	if err == nil {
		err = n.manage()
	}
	return err
}

// manage lets operators look into the node. Without a port of its own, it answers only the
// node that serves the dashboard.
func (n *running) manage() (err error) {
	c := config.Or(management.Config{Listen: n.config.Dashboard, Token: n.config.Token}, n.config.Settings.Management)
	if n.store != nil && c.Token != "" {
		c.Journal = n.store // operators may read the events
	}
	if n.config.Remote.Plaintext { // the operator has declared the network private
		c.Accepted = append(slices.Clone(c.Accepted), "plaintext")
	}
	switch {
	case c.Token == "":
	case c.Listen == "":
		_, err = management.Handler(n.cluster, c)
	default:
		_, err = management.Start(n.cluster, c)
	}
	return err
}

// work waits until the node is up, and then until ctx ends or the node can't continue.
func (n *running) work(ctx context.Context) error {
	// Sharding must start before the node is up, because the coordinator contacts its
	// region as soon as it is.
	if err := n.share(); err != nil {
		return err
	}
	select {
	case <-n.cluster.Up().Done():
	case <-n.cluster.Done():
		return nil
	case err := <-n.serving:
		return err
	case <-ctx.Done():
		return nil
	}
	if err := n.checkStamp(); err != nil {
		return err
	}
	n.config.Log.Info().Str("incarnation", fmt.Sprint(n.cluster.Self())).Msg("up")
	select {
	case <-ctx.Done():
		n.config.Log.Info().Msg("leaving")
		return nil
	case <-n.cluster.Done():
		return nil
	case err := <-n.serving:
		return err
	case <-n.fenced:
		// Another node owns this node's entities now, so the others have removed this node,
		// even if it doesn't know yet. Downing itself stops all entities at once, before
		// they give outdated answers.
		n.cluster.Down(n.cluster.Self().Addr)
		<-n.cluster.Done()
		return ErrRemoved
	}
}

// share starts sharding, and what counts its entities. Entity nodes host entities; all nodes
// can send to them.
func (n *running) share() error {
	events := &journal{Journal: n.store, log: n.config.Log, fenced: n.fenced}
	self := entity{now: n.sys.Clock().Now, host: n.cluster.Self().Addr}
	shards, err := sharding.Start(n.cluster, config.Entities(sharding.Config[artifact.Command]{
		Name:           entityName,
		Role:           RoleEntity,
		ProxyOnly:      n.config.Role != RoleEntity,
		RebalanceEvery: rebalanceEvery,
		New: func(e *sharding.Entity) actor.Receiver[artifact.Command] {
			return persistence.New(self, persistence.Config[artifact.State]{
				ID:            entityName + "/" + e.ID(),
				Journal:       events,
				Epoch:         e.Epoch(),
				Snapshots:     n.store,
				SnapshotEvery: snapshotEvery,
				VerifyOwner:   n.config.VerifyReads,
			})
		},
	}, n.config.Settings))
	if err != nil {
		return err
	}
	if n.stats, err = startStats(n.cluster, n.config.Role, shards.Stats); err != nil {
		return err
	}
	n.entities.start(shards)
	if n.config.Pod == "" {
		return nil
	}
	return podcost.Start(n.sys, podcost.Config{Pod: n.config.Pod, Cost: n.cost})
}

// cost returns what it costs to lose this node: its shards move, and the coordinator too if it
// is here.
func (n *running) cost() int {
	cost := len(n.entities.shards.Shards())
	if c, known := n.entities.shards.Coordinator(); known && c == n.cluster.Self() {
		cost += 1000
	}
	return cost
}

// verdict returns the result of Run, given the errors of working and stopping.
func (n *running) verdict(working, stopping error) error {
	cause := n.cluster.Err()
	switch {
	case errors.Is(working, ErrRemoved) || errors.Is(cause, cluster.ErrDowned) || errors.Is(cause, cluster.ErrEvicted) || errors.Is(cause, cluster.ErrFailed):
		return fmt.Errorf("%w: %w", ErrRemoved, cause)
	case errors.Is(cause, cluster.ErrLeft) || cause == nil:
		return errors.Join(working, stopping)
	}
	return errors.Join(cause, working, stopping)
}

// ready returns an error if the node can't serve yet.
func (n *running) ready() error {
	if s := n.cluster.State().SelfMember().Status; s != membership.Up {
		return fmt.Errorf("the node is %v, not up", s)
	}
	select {
	case <-n.entities.started:
	default:
		return errors.New("sharding has not started yet")
	}
	if _, known := n.entities.shards.Coordinator(); !known {
		return errors.New("the shard coordinator has not been found yet")
	}
	return n.storesReady()
}

// members returns the members of the cluster, from oldest to youngest.
func (n *running) members() []httpapi.Member {
	view := n.cluster.State()
	unreachable := map[membership.Node]bool{}
	for _, m := range view.Unreachable() {
		unreachable[m.Node] = true
	}
	members := []httpapi.Member{}
	for _, m := range view.Members() {
		members = append(members, httpapi.Member{
			Address: m.Addr, Roles: m.Roles, Version: m.AppVersion, Status: m.Status.String(), Reachable: !unreachable[m.Node],
			Incarnation: strconv.FormatUint(m.UID, 16), Age: m.UpNumber, Self: m.Node == view.Self,
		})
	}
	return members
}
