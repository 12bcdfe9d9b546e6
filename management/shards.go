package management

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/sharding"
)

// findRegion returns the region of the entity type name. If there is none, it writes a 404 response
// and returns nil.
func findRegion(w http.ResponseWriter, r *http.Request, sys *actor.System, name string) sharding.Region {
	region := regionNamed(sys, name)
	if region == nil {
		writeError(w, r, http.StatusNotFound, noRegion(name))
	}
	return region
}

func noRegion(name string) string { return "Shard Region [" + name + "] not found" }

type shardsHandler struct{ cl *cluster.Cluster }

func (h shardsHandler) entityTypes(w http.ResponseWriter, _ *http.Request) {
	body := adminapi.EntityTypes{EntityTypeKeys: []string{}}
	for _, region := range component.All[sharding.Region](h.cl.System()) {
		body.EntityTypeKeys = append(body.EntityTypeKeys, region.Name())
	}
	writeJSON(w, http.StatusOK, body)
}

func (h shardsHandler) localShards(w http.ResponseWriter, r *http.Request) {
	region := findRegion(w, r, h.cl.System(), pathRest(r))
	if region == nil {
		return
	}
	body := adminapi.LocalShards{Regions: []adminapi.LocalShard{}}
	for _, s := range region.Shards() {
		body.Regions = append(body.Regions, adminapi.LocalShard{ShardID: strconv.Itoa(s.Shard), NumEntities: s.Entities})
	}
	writeJSON(w, http.StatusOK, body)
}

func (h shardsHandler) regions(w http.ResponseWriter, _ *http.Request) {
	body := adminapi.Regions{Types: []adminapi.Region{}}
	for _, region := range component.All[sharding.Region](h.cl.System()) {
		s := region.Stats()
		coordinator, registered := region.Coordinator()
		body.Types = append(body.Types, adminapi.Region{
			Type: region.Name(), Coordinator: coordinator.Addr, Registered: registered, Shards: s.Shards, Entities: s.Entities, Waiting: s.Waiting,
			Activated: s.Activated, Passivated: s.Passivated, Failed: s.Failed, ShardsStarted: s.ShardsStarted, ShardsStopped: s.ShardsStopped,
			ShardsStuck: s.ShardsStuck, BuiltIn: component.IsBuiltInEntityType(h.cl.System(), region.Name()),
		})
	}
	writeJSON(w, http.StatusOK, body)
}

func (h shardsHandler) allocation(w http.ResponseWriter, r *http.Request) {
	region := findRegion(w, r, h.cl.System(), pathRest(r))
	if region == nil {
		return
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), allocationTimeout)
	defer cancel()
	state, err := region.State(ctx)
	if err != nil {
		writeError(w, r, http.StatusServiceUnavailable, err.Error())
		return
	}
	body := adminapi.Allocation{Type: region.Name(), Coordinator: state.Coordinator.Addr, Active: state.Active, Nodes: []adminapi.ShardHost{}}
	for _, at := range state.Regions {
		host := adminapi.ShardHost{Node: at.Node.Addr, Shards: append([]int{}, at.Shards...), PerShard: at.PerShard, Why: at.Why}
		if at.Entities >= 0 {
			host.Entities = &at.Entities
		}
		for _, b := range at.Backups {
			host.Backups = append(host.Backups, adminapi.ShardBackup{Status: string(b.Status), Holder: b.Holder.Addr})
		}
		body.Nodes = append(body.Nodes, host)
	}
	writeJSON(w, http.StatusOK, body)
}

// drainTimeout is how long a drain request waits for the shards to leave the node before it
// responds. The drain continues in the background after that.
const drainTimeout = 2 * time.Second

// changeRegion performs an operation on the shards of one entity type: "drain" moves all of them
// off this node, "resume" lets this node host shards again, and "move" moves one shard to a given
// node.
func (h shardsHandler) changeRegion(w http.ResponseWriter, r *http.Request) {
	region := findRegion(w, r, h.cl.System(), pathRest(r))
	if region == nil {
		return
	}
	at := region.Name() + " on " + nodeName(h.cl, h.cl.Self().Addr)
	switch strings.ToLower(r.FormValue("operation")) {
	case "drain":
		ctx, cancel := sched.WithTimeout(context.WithoutCancel(r.Context()), h.cl.System(), drainTimeout)
		defer cancel()
		if region.Drain(ctx) == nil {
			writeJSON(w, http.StatusOK, adminapi.Message{Message: "Drained " + at})
			return
		}
		writeJSON(w, http.StatusOK, adminapi.Message{Message: fmt.Sprintf("Draining %s, which still hosts %d shards", at, len(region.Shards()))})
	case "resume":
		region.Resume()
		writeJSON(w, http.StatusOK, adminapi.Message{Message: "Resuming " + at})
	case "move":
		h.moveShard(w, r, region)
	default:
		writeError(w, r, http.StatusBadRequest, "operation not supported: choose Drain, Resume or Move")
	}
}

func (h shardsHandler) moveShard(w http.ResponseWriter, r *http.Request, region sharding.Region) {
	shard, err := strconv.Atoi(r.FormValue("shard"))
	if err != nil {
		writeError(w, r, http.StatusBadRequest, "shard has to be the number of a shard")
		return
	}
	to, ok := findMember(h.cl, r.FormValue("to"))
	if !ok {
		writeError(w, r, http.StatusNotFound, "there is no member "+r.FormValue("to"))
		return
	}
	ctx, cancel := sched.WithTimeout(context.WithoutCancel(r.Context()), h.cl.System(), allocationTimeout)
	defer cancel()
	if err := region.Move(ctx, shard, to.Node); err != nil {
		writeError(w, r, http.StatusConflict, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, adminapi.Message{
		Message: fmt.Sprintf("Moving shard %d of %s to %s", shard, region.Name(), nodeName(h.cl, to.Addr)),
	})
}

// entityOf returns the region and id of the entity named in r's path. If the entity type is
// unknown, it writes a 404 response and returns a nil region.
func entityOf(w http.ResponseWriter, r *http.Request, sys *actor.System) (region sharding.Region, id string) {
	name, id, _ := strings.Cut(pathRest(r), "/")
	return findRegion(w, r, sys, name), id
}
