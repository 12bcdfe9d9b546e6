package ddata

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata/internal/core"
)

// storeUsers is the record from which a restarted node learns whether other stores than its own
// may hold acknowledged writes. It is stored as JSON, once for each Config.Name and zone.
type storeUsers struct {
	// Nodes are the UIDs of the zone's nodes that have durable keys, sorted.
	Nodes []uint64 `json:"nodes"`
	// Users are the UIDs of the nodes that have used this store, oldest first. Each node adds only
	// itself, so a node with another store never appears.
	Users []uint64 `json:"users"`

	revision int64 // of the stored record; 0 if there is none
}

// recentUsers is how many of the latest users are kept although they aren't among the nodes. The
// writer may not have heard of them yet.
const recentUsers = 128

// usersKey returns the key of the [storeUsers] in the namespace ownersData.
func usersKey(cl *cluster.Cluster, cfg Config) string {
	return cfg.name() + "/nodes/" + cl.Config().Zone
}

// decodeUsers decodes r. A missing or damaged record lists no nodes, and is replaced later.
func decodeUsers(r Record) (u storeUsers) {
	if json.Unmarshal(r.Value, &u) != nil {
		u = storeUsers{}
	}
	u.revision = r.Revision
	return u
}

// formerNodes returns how many nodes a restarted cluster waits for. That is 0 if all nodes have
// shared this store, because it then holds every acknowledged write.
func (u storeUsers) formerNodes() int {
	if slices.ContainsFunc(u.Nodes, func(uid uint64) bool { return !slices.Contains(u.Users, uid) }) {
		return len(u.Nodes)
	}
	return 0
}

// with returns the next revision of u, in which self is a user and nodes are the nodes.
func (u storeUsers) with(self uint64, nodes []uint64) storeUsers {
	next := storeUsers{Nodes: nodes, revision: u.revision + 1}
	for i, uid := range u.Users {
		if uid != self && (i >= len(u.Users)-recentUsers || slices.Contains(nodes, uid)) {
			next.Users = append(next.Users, uid)
		}
	}
	next.Users = append(next.Users, self)
	return next
}

// bookkeeper writes the records in the namespace ownersData: it repeats the claim of the keys until
// that has succeeded, and keeps the [storeUsers] up to date. It is part of the replicator actor's
// state.
type bookkeeper struct {
	d       *Data
	stored  storeUsers // the record as this node last read or wrote it
	nodes   []uint64   // UIDs of the zone's current nodes that have durable keys, sorted
	since   time.Time  // when the number of these nodes last changed
	writing bool
	retry   time.Time // when to write again after a failure
	failing bool      // set from a failed write until the next successful one
}

// retryBooksAfter is how long the bookkeeper waits after a failed write.
const retryBooksAfter = 5 * time.Second

// update starts a write in the background if one is due.
func (b *bookkeeper) update(ctx *actor.Context) {
	d := b.d
	if d.cfg.Store == nil {
		return
	}
	next, due := b.nextUsers(ctx.Now())
	if b.writing || ctx.Now().Before(b.retry) || !due && d.owned.Load() {
		return
	}
	b.writing = true
	stored := b.stored
	actor.Go(ctx, func(c context.Context) (storeUsers, error) {
		c, end := withTimeout(c, d.sys.Clock(), saveTimeout)
		defer end()
		if err := d.claim(c); err != nil || !due {
			return stored, err
		}
		return d.saveUsers(c, next, stored.revision)
	}, func(stored storeUsers, err error) { b.written(ctx, stored, err) })
}

// nextUsers returns the record that the store should hold, and whether it must be written.
func (b *bookkeeper) nextUsers(now time.Time) (next storeUsers, due bool) {
	if len(b.d.cfg.Durable) == 0 {
		return next, false
	}
	nodes := b.d.storingNodes()
	if len(nodes) != len(b.nodes) {
		b.since = now
	}
	b.nodes = nodes
	// The nodes of a full stop leave one after another, and those of a restart arrive so. A smaller
	// number must therefore last for a while, or the record would forget the missing nodes.
	if len(nodes) == 0 || len(nodes) < len(b.stored.Nodes) && now.Sub(b.since) < core.ReturnWithin {
		nodes = b.stored.Nodes
	}
	if slices.Equal(nodes, b.stored.Nodes) && slices.Contains(b.stored.Users, b.d.self.UID) {
		return next, false
	}
	return b.stored.with(b.d.self.UID, nodes), true
}

// written processes the result of a write. stored is the record that the store now holds. If
// another node has written it first, it is checked again at once.
func (b *bookkeeper) written(ctx *actor.Context, stored storeUsers, err error) {
	b.writing = false
	switch {
	case err == nil:
		b.stored, b.failing = stored, false
		b.update(ctx)
		return
	case b.d.stopIfForeign(err):
	case !b.failing:
		ctx.Log().Warn().Err(err).Str("data", b.d.cfg.name()).Msg("the store can't record which cluster and nodes use it; trying again until it works")
	}
	b.retry, b.failing = ctx.Now().Add(retryBooksAfter), true
}

// saveUsers replaces the record that has the revision was, and returns what the store then holds.
func (d *Data) saveUsers(ctx context.Context, next storeUsers, was int64) (storeUsers, error) {
	value, _ := json.Marshal(next) // numbers can always be encoded
	r := Record{Key: usersKey(d.cluster, d.cfg), Revision: next.revision, Value: value}
	others, err := d.cfg.Store.Save(ctx, ownersData, []Replacement{{Record: r, Was: was}})
	if len(others) > 0 {
		next = decodeUsers(others[0])
	}
	return next, withCause(ctx, err)
}

// storingNodes returns the sorted UIDs of [core.Core.StoringNodes].
func (d *Data) storingNodes() (uids []uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.core.StoringNodes() {
		uids = append(uids, n.UID)
	}
	slices.Sort(uids)
	return uids
}
