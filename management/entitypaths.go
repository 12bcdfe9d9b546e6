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
	"github.com/troupe-go/troupe/sharding"
)

const (
	// regionRoot begins the path of an entity's actor: /system/sharding-TYPE/SHARD:EPOCH/ID.
	regionRoot = "/system/sharding-"
	// entityRefRoot begins the path of a ref to an entity: /sharding/TYPE/ID.
	entityRefRoot = "/sharding/"
)

type entityPath struct {
	typ   string
	shard int
	id    string
}

// parseEntityPath returns false unless the path is that of an entity's actor.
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

// entityActor returns the actor of an entity, if it runs on this node.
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

// actorAt returns the actor at a path. The path of a ref to an entity, as dead letters show it, leads
// to the entity's actor if that runs on this node.
func actorAt(sys *actor.System, path string) actor.PID {
	if rest, ok := strings.CutPrefix(path, entityRefRoot); ok {
		name, escaped, _ := strings.Cut(rest, "/")
		id, _ := url.PathUnescape(escaped) // no entity has an empty id
		if region := regionNamed(sys, name); region != nil {
			if ref, ok := entityActor(sys, region, id); ok {
				return ref
			}
		}
	}
	return sys.RefAt("", path)
}

// regionNamed returns a type of entities, or nil if the system hasn't started the type.
func regionNamed(sys *actor.System, name string) sharding.Region {
	for _, region := range sharding.Regions(sys) {
		if region.Name() == name {
			return region
		}
	}
	return nil
}

// allocationTimeout is how long the coordinator and all nodes may take to answer together. It is less
// than forwardTimeout, because the request may come from another node.
const allocationTimeout = 2 * time.Second

// hostOfShard asks the coordinator for the host of a shard, and returns "" if the shard has none. Unlike a message, the
// question gives the shard no host.
func hostOfShard(ctx context.Context, region sharding.Region, shard int) (addr string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, allocationTimeout)
	defer cancel()
	state, err := region.State(ctx)
	if at := slices.IndexFunc(state.Regions, func(s sharding.RegionState) bool { return slices.Contains(s.Shards, shard) }); at >= 0 {
		addr = state.Regions[at].Node.Addr
	}
	return addr, err
}

// hostOfEntity is hostOfShard for an entity. It asks the coordinator only if this node doesn't know the host.
func hostOfEntity(ctx context.Context, region sharding.Region, id string) (addr string, _ error) {
	place := region.Locate(id)
	if place.Shard < 0 || place.Node.Addr != "" {
		return place.Node.Addr, nil
	}
	return hostOfShard(ctx, region, place.Shard)
}
