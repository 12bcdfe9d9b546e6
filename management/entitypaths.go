package management

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/sharding"
)

const (
	// regionRoot is the prefix of the path of an entity's actor:
	// /system/sharding-TYPE/SHARD:EPOCH/ID.
	regionRoot = "/system/sharding-"
	// entityRefRoot is the prefix of the path of an entity's virtual ref: /sharding/TYPE/ID.
	entityRefRoot = "/sharding/"
)

type entityPath struct {
	typ   string
	shard int
	id    string
}

// parseEntityPath extracts the entity type, shard and id from an actor path. ok is false if the
// actor isn't an entity.
func parseEntityPath(path string) (e entityPath, ok bool) {
	rest, ok := strings.CutPrefix(path, regionRoot)
	if !ok || strings.Count(rest, "/") != 2 {
		return e, false
	}
	e.typ, rest, _ = strings.Cut(rest, "/")
	shard, name, _ := strings.Cut(rest, "/")
	var errShard, errID error
	shard, _, _ = strings.Cut(shard, ":")
	e.shard, errShard = strconv.Atoi(shard)
	e.id, errID = url.PathUnescape(name)
	return e, errShard == nil && errID == nil
}

// entityActor returns the actor of the entity id, and reports whether it is running on this node.
func entityActor(sys *actor.System, region sharding.Region, id string) (actor.PID, bool) {
	all, ok := region.(*sharding.Sharding[any])
	if !ok {
		return actor.PID{}, false
	}
	number, name := all.ShardOf(id), strings.TrimPrefix(all.Ref(id).Path(), entityRefRoot+region.Name()+"/")
	for _, s := range region.Shards() {
		if s.Shard == number {
			ref := sys.RefAt("", fmt.Sprintf("%s%s/%d:%d.%d/%s", regionRoot, region.Name(), s.Shard, s.Epoch.Node, s.Epoch.Count, name))
			_, _, runs := ref.Pending()
			return ref, runs
		}
	}
	return actor.PID{}, false
}

// actorAt returns a ref to the local actor at path. It also accepts the path of an entity ref
// (/sharding/TYPE/ID), as shown in dead letters, and resolves it to the entity's actor if the
// entity runs on this node.
func actorAt(sys *actor.System, path string) actor.PID {
	if rest, ok := strings.CutPrefix(path, entityRefRoot); ok {
		name, escaped, _ := strings.Cut(rest, "/")
		id, _ := url.PathUnescape(escaped) // on error, id is empty and matches no entity
		if region := regionNamed(sys, name); region != nil {
			if ref, ok := entityActor(sys, region, id); ok {
				return ref
			}
		}
	}
	return sys.RefAt("", path)
}

// regionNamed returns the region of the entity type name, or nil if sys hasn't started that type.
func regionNamed(sys *actor.System, name string) sharding.Region {
	for _, region := range component.All[sharding.Region](sys) {
		if region.Name() == name {
			return region
		}
	}
	return nil
}

// allocationTimeout limits a request to the shard coordinator, including the time to query all
// nodes about their shards. It is shorter than forwardTimeout, so that a node that forwarded the
// HTTP request doesn't time out first.
const allocationTimeout = 2 * time.Second

// hostOfShard asks the coordinator for the address of the node that hosts shard, and returns "" if
// the shard is unassigned. Unlike a message to an entity, this query doesn't cause the shard to be
// assigned.
func hostOfShard(ctx context.Context, sys *actor.System, region sharding.Region, shard int) (addr string, _ error) {
	ctx, cancel := sched.WithTimeout(ctx, sys, allocationTimeout)
	defer cancel()
	state, err := region.State(ctx)
	if at := slices.IndexFunc(state.Regions, func(s sharding.RegionState) bool { return slices.Contains(s.Shards, shard) }); at >= 0 {
		addr = state.Regions[at].Node.Addr
	}
	return addr, err
}

// hostOfEntity returns the address of the node that hosts the shard of the entity id, or "" if
// there is none. It asks the coordinator only if this node doesn't know the host.
func hostOfEntity(ctx context.Context, sys *actor.System, region sharding.Region, id string) (addr string, _ error) {
	place := region.Locate(id)
	if place.Shard < 0 || place.Node.Addr != "" {
		return place.Node.Addr, nil
	}
	return hostOfShard(ctx, sys, region, place.Shard)
}
