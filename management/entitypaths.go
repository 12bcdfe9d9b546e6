package management

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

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
		for _, region := range sharding.Regions(sys) {
			if region.Name() != name {
				continue
			}
			if ref, ok := entityActor(sys, region, id); ok {
				return ref
			}
		}
	}
	return sys.RefAt("", path)
}
