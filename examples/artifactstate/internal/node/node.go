package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clustermetrics"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/cluster/podcost"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/artifact"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/httpapi"
	"github.com/troupe-go/troupe/persistence"
)

// ErrRemoved means that the node was removed from the cluster, or replaced as the owner of its
// entities. A new process can join as a new member.
var ErrRemoved = errors.New("removed from the cluster")

// EntityType is the name of the entity type, which is also part of the entities' persistence ids.
const EntityType = "artifactstate"

const (
	systemName = "artifactstate"
	// snapshotEvery is the number of events between snapshots. It keeps recoveries short for
	// entities that change often.
	snapshotEvery = 200
	// rebalanceEvery is the default interval of shard rebalancing. It is short, so that someone who
	// tries the example soon sees shards move to a new node.
	rebalanceEvery = 2 * time.Second
	// stopWithin is the time allowed for the shutdown if no stop budget is set. The time to drain
	// HTTP requests is added to it.
	stopWithin = 30 * time.Second
	// graceMargin is the time, beyond the ask timeout, that a stopping node gives its last HTTP
	// requests to finish.
	graceMargin = 5 * time.Second
)

type service struct {
	*troupe.Node
	config   Config
	shards   *troupe.Entities[artifact.Command]
	stats    actor.Ref[toCollector]
	stores   stores      // cached health of the stores of all entity nodes
	fenced   chan error  // receives the error of the first fenced write
	replaced atomic.Bool // set when the node downs itself after a fenced write
}

// Run runs a node: it joins, works until ctx ends, and leaves. It returns nil if the node
// left, an error that wraps ErrRemoved if a new process should take its place, and another
// error if the node couldn't start.
func Run(ctx context.Context, config Config) error {
	if err := config.Validate(); err != nil {
		return err
	}
	config.Log = cmp.Or(config.Log, slog.New(slog.DiscardHandler))
	config.Log.Info("starting", "pid", os.Getpid(), "role", config.Role, "version", config.Version, "listen", config.Listen,
		"seeds", config.Seeds)
	n := &service{config: config, fenced: make(chan error, 1)}
	ended, stopping := make(chan error, 1), make(chan struct{})
	go func() {
		ended <- troupe.Run(ctx, systemName, config.options(), func(node *troupe.Node) error {
			n.Node = node
			context.AfterFunc(node.Context(), func() { close(stopping) })
			return n.setup()
		})
	}()
	select {
	case err := <-ended:
		return n.runError(err)
	case <-stopping:
	}
	if ctx.Err() != nil {
		config.Log.Info("leaving")
	}
	select {
	case err := <-ended:
		return n.runError(err)
	case <-time.After(config.StopsWithin()):
		return n.runError(fmt.Errorf("the node hasn't stopped within %v", config.StopsWithin()))
	}
}

// setup starts the components. Entity nodes host entities; all nodes can send to them.
func (n *service) setup() error {
	troupe.MustSucceed(n.Register(artifact.Register, registerStore, registerStats))
	troupe.MustSucceed(n.startEntities())
	n.stats = troupe.Must(startStats(n.Cluster(), n.config.Role, n.shards.Stats))
	troupe.Must(clustermetrics.Start(n.Cluster(), clustermetrics.Config{})) // the dashboards show how busy the nodes are
	if n.config.Pod != "" {
		troupe.MustSucceed(podcost.Start(n.System(), podcost.Config{Pod: n.config.Pod, Cost: n.cost}))
	}
	api := httpapi.New(httpapi.Config{
		Entities: entities{n.shards}, AskTimeout: n.config.AskTimeout, Ready: n.ready, Members: n.members, Stats: n.askStats,
		Traces: n.config.Traces, Log: n.config.Log,
	})
	return errors.Join(n.Serve(api.Traced(), api.Limit), n.OnUp(n.downIfReplaced))
}

func (n *service) startEntities() (err error) {
	var cfg troupe.EntityConfig[artifact.State, artifact.Command]
	cfg.Sharding.Role, cfg.Sharding.ProxyOnly = RoleEntity, n.config.Role != RoleEntity
	if store, ok := n.Backend().Store.(persistence.DurableStore); ok {
		cfg.Persistence = persistence.Config[artifact.State]{
			Journal:   &journal{Journal: store, log: n.config.Log, fenced: n.fenced},
			Snapshots: store, SnapshotEvery: snapshotEvery, VerifyOwner: n.config.VerifyReads,
		}
		if _, err := actor.SpawnTyped(n.System(), storeName, func() actor.Receiver[storeQuery] { return storeActor{store} }); err != nil {
			return err
		}
	}
	n.shards, err = troupe.EventSourced(n.Node, EntityType, entity{now: n.System().Clock().Now, host: n.Cluster().Self().Addr}, cfg)
	return err
}

// downIfReplaced downs this node as soon as one of its writes is fenced, or returns when ctx is
// done. A fenced write shows that another node owns the entities, even if this node hasn't yet
// learnt of its removal. Downing stops all local entities at once, before they return stale state.
func (n *service) downIfReplaced(ctx context.Context) error {
	n.config.Log.Info("up", "incarnation", fmt.Sprint(n.Cluster().Self()))
	select {
	case <-n.fenced:
		n.replaced.Store(true)
		return n.Cluster().Down(n.Cluster().Self().Addr)
	case <-ctx.Done():
		return nil
	}
}

// cost returns the deletion cost of this node's Kubernetes pod: the number of shards that would
// have to move, plus 1000 if the node runs the coordinator.
func (n *service) cost() int {
	cost := len(n.shards.Shards())
	if c, known := n.shards.Coordinator(); known && c == n.Cluster().Self() {
		cost += 1000
	}
	return cost
}

// runError converts err, the result of troupe.Run, to the result of Run. The result wraps
// ErrRemoved if a new process should replace this node.
func (n *service) runError(err error) error {
	if n.Node == nil {
		return explainOwner(n.config.Data, err)
	}
	cause := n.Cluster().Err()
	// package troupe may notice a takeover before downIfReplaced does.
	replaced := n.replaced.Load() || persistence.IsOwned(err)
	if replaced || errors.Is(cause, cluster.ErrDowned) || errors.Is(cause, cluster.ErrEvicted) || errors.Is(cause, cluster.ErrFailed) {
		return fmt.Errorf("%w: %w", ErrRemoved, cmp.Or(cause, err, persistence.ErrFenced))
	}
	return err
}

// ready returns an error if the node can't serve requests. Unlike [troupe.Node.Ready], it also
// checks the stores of all entity nodes, because an endpoint has no store of its own.
func (n *service) ready() error {
	if n.System().Stopping() {
		return errors.New("the node is leaving")
	}
	if s := n.Cluster().State().SelfMember().Status; s != membership.Up {
		return fmt.Errorf("the node is %v, not up", s)
	}
	if _, known := n.shards.Coordinator(); !known {
		return errors.New("the shard coordinator has not been found yet")
	}
	return n.storesReady()
}

// members returns the members of the cluster, ordered by address.
func (n *service) members() []httpapi.Member {
	view := n.Cluster().State()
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
