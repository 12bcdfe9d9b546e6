package ddata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/wire"
)

// Start starts distributed data on this node. It blocks until the durable keys are read from the
// store, for up to two minutes, and fails if they belong to another cluster; see [Config.Store].
//
// The node then copies the existing data from another node in the background; see [Data.Ready]. If
// that takes more than 15 s, [cluster.Cluster.Ready] fails until the copy is complete. Replication
// stops when the actor system stops.
func Start(cl *cluster.Cluster, cfg Config) (*Data, error) {
	d, err := start(cl, cfg)
	if err != nil {
		return nil, fmt.Errorf("start distributed data %s: %w", wire.Excerpt(cfg.name()), err)
	}
	return d, nil
}

func start(cl *cluster.Cluster, cfg Config) (*Data, error) {
	if err := errors.Join(cfg.Validate(), Register(cl.System().Registry())); err != nil {
		return nil, err
	}
	if cfg.Role != "" && !slices.Contains(cl.Config().Roles, cfg.Role) {
		return nil, fmt.Errorf("the data is for nodes with the role %q, and this node has the roles %q; start it only on those nodes", cfg.Role, cl.Config().Roles)
	}
	d, users, err := load(cl, cfg)
	if err != nil {
		return nil, err
	}
	r := newReplicator(d, users)
	if _, err := access.Spawner(d.sys).Spawn("ddata-"+cfg.name(), func() actor.Actor { return r }); err != nil {
		return nil, err
	}
	cl.Ended().Notify(d.end)
	cl.ReadyWhen("distributed data "+cfg.name(), r.check)
	if err := errors.Join(d.planLeave(), component.Put(d.sys, cfg.name(), d)); err != nil {
		return nil, err
	}
	return d, clusteraccess.Of(cl.System()).Declare(clusteraccess.Declaration{
		Kind: declaredKind, Name: cfg.name(), Role: cfg.Role, Everywhere: cfg.Role != "",
		Should: cfg.compared(),
	})
}

// load returns a Data with the durable keys from the store, and the store's record of its users. It
// gives up if the node's cluster membership ends.
func load(cl *cluster.Cluster, cfg Config) (*Data, storeUsers, error) {
	if cfg.Store == nil {
		return newData(cl, cfg, 0), storeUsers{}, nil
	}
	fail := func(err error) (*Data, storeUsers, error) {
		return nil, storeUsers{}, fmt.Errorf("load the durable keys: %w", err)
	}
	member, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	cl.Ended().Notify(func() { cancel(endError(cl)) })
	ctx, end := withTimeout(member, cl.System().Clock(), loadTimeout)
	defer end()
	records, err := readRecords(ctx, cfg.Store, cfg.name())
	if err != nil {
		return fail(err)
	}
	// The owner is read last. A cluster claims the keys before it writes one, so if records holds a
	// key of another cluster, this read finds the claim.
	books, err := readRecords(ctx, cfg.Store, ownersData)
	if err != nil {
		return fail(err)
	}
	users := decodeUsers(findRecord(books, usersKey(cl, cfg)))
	d := newData(cl, cfg, users.formerNodes())
	if err := d.claimAtStart(ctx, findRecord(books, cfg.name())); err != nil {
		return fail(err)
	}
	if err := d.core.Load(d.sys.Clock().Now(), records); err != nil {
		return fail(err)
	}
	return d, users, nil
}

// newData returns a Data without keys. formerNodes is the result of [storeUsers.formerNodes].
func newData(cl *cluster.Cluster, cfg Config, formerNodes int) *Data {
	sys, path := cl.System(), "/system/ddata-"+cfg.name()
	coreConfig := core.Config{
		Self: cl.Self(), GossipEvery: cfg.gossipEvery(), ResendEvery: resendEvery,
		DeletedFor: cfg.deletedFor(), PruneAfter: cfg.pruneAfter(), Expire: cfg.Expire,
		KeyBytes: cfg.keyBytes(), AllBytes: cfg.allBytes(), Random: sys.Rand("ddata " + cfg.name()),
		SameType: func(a, b string) bool { return sameType(sys.Registry(), a, b) },
	}
	remoting := cl.Remote().Config()
	coreConfig.ItemBytes = core.ItemBytesWithin(max(remoting.LargeMax, remoting.FrameMax))
	coreConfig.ValueBytes = core.ValueBytesMax
	if cfg.Store != nil {
		coreConfig.Durable, coreConfig.FormerNodes = cfg.durable, formerNodes
	}
	replicas := core.NewReplicas(cfg.retentionDigest())
	if len(cfg.Durable) > 0 {
		replicas.AnnounceStore(formerNodes)
	}
	return &Data{
		sys: sys, cluster: cl, cfg: cfg, self: cl.Self(), nameSum: xxhash.Sum64String("data " + cfg.name()), pid: sys.RefAt("", path),
		env:  env{me: crdt.Replica(cl.Self().UID), clock: sys.Clock(), scope: sys.Scope()},
		core: core.New(coreConfig), replicas: replicas, sender: sender{sys: sys, self: cl.Self(), path: path},
		waiting: map[uint64]*waiter{}, watching: map[string][]*actor.Latch{}, indexes: map[string]*crdt.Index{},
	}
}

// resendEvery is how often a read or a write repeats its request to nodes that haven't
// answered.
const resendEvery = 500 * time.Millisecond

// declaredKind identifies distributed data in a [clusteraccess.Declaration]. Nodes compare the text, so
// it must not change.
const declaredKind = "shared data"
