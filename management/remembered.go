package management

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/sharding"
)

const (
	rememberedPath = "/api/v1/remembered/"
	// verifyTimeout limits the time for comparing this node's running entities with the store of
	// remembered entities. The comparison rereads the store one shard at a time.
	verifyTimeout = time.Minute
)

func sampleOf(ids []string) adminapi.IDSample {
	return adminapi.IDSample{Total: len(ids), IDs: append([]string{}, ids[:min(len(ids), pageSize)]...)}
}

// rememberedHandler verifies and rebuilds the store of remembered entities.
type rememberedHandler struct{ cl *cluster.Cluster }

// verify responds with the differences between the store of remembered entities and the entities
// that run on this node.
func (h rememberedHandler) verify(w http.ResponseWriter, r *http.Request) { h.compare(w, r, false) }

// rebuild updates the store of remembered entities to match the entities that run on this node, and
// responds with the differences.
func (h rememberedHandler) rebuild(w http.ResponseWriter, r *http.Request) {
	if !strings.EqualFold(r.FormValue("operation"), "rebuild") {
		writeError(w, r, http.StatusBadRequest, "operation not supported: choose Rebuild")
		return
	}
	h.compare(w, r, true)
}

func (h rememberedHandler) compare(w http.ResponseWriter, r *http.Request, rebuild bool) {
	region := findRegion(w, r, h.cl.System(), pathRest(r))
	if region == nil {
		return
	}
	if region.Config().Remember == nil {
		writeError(w, r, http.StatusNotFound, region.Name()+" remembers no entities: only the program can turn that on, with Remember in the type's sharding configuration")
		return
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), verifyTimeout)
	defer cancel()
	found, err := region.VerifyRemembered(ctx, rebuild)
	if rebuild {
		h.logRebuilt(region, found, err)
	}
	if err != nil {
		writeError(w, r, http.StatusBadGateway, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, adminapi.Remembered{
		Type: region.Name(), Node: h.cl.Self().Addr, Entities: found.Entities, Missing: sampleOf(found.Missing),
		Surplus: sampleOf(found.Surplus), Rebuilt: rebuild,
	})
}

// logRebuilt logs how many remembered entities a rebuild added and removed. If err isn't nil, the
// counts cover the shards processed before the error.
func (h rememberedHandler) logRebuilt(region sharding.Region, found sharding.Remembered, err error) {
	h.cl.System().Log().Warn().Str("sharding", region.Name()).Int("added", len(found.Missing)).Int("removed", len(found.Surplus)).Err(err).
		Msg("management: the store of remembered entities was rebuilt")
}

// verifyDuration returns the time allowed for verifying or rebuilding the store of remembered
// entities.
func verifyDuration(url.Values) time.Duration { return verifyTimeout }
