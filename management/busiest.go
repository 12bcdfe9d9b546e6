package management

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
)

const (
	// busiestInterval is the pause between the two readings of the message counters from which the
	// entities' message rates are computed.
	busiestInterval = time.Second
	maxBusiest      = 20
)

// busiestDuration returns the time allowed for finding the busiest entities, which requires two
// walks of the actor tree.
func busiestDuration(q url.Values) time.Duration { return 2 * walkDuration(q) }

// busiestHandler finds the entities and shards of this node that handle the most messages. It walks
// the actor tree twice on demand and compares the message counters, so it adds no cost to message
// processing.
type busiestHandler struct {
	sys  *actor.System
	tree *walker

	mu      sync.Mutex
	current *measurement // measurement in progress, or nil
}

// measurement is one search for the busiest entities and shards. All requests that arrive while it
// runs share its result.
type measurement struct {
	done   actor.Latch
	result adminapi.Busiest
}

func (h *busiestHandler) list(w http.ResponseWriter, _ *http.Request) {
	h.mu.Lock()
	m, first := h.current, h.current == nil
	if first {
		m = &measurement{}
		h.current = m
	}
	h.mu.Unlock()
	if first {
		m.result = h.measure()
		h.mu.Lock()
		h.current = nil
		h.mu.Unlock()
		m.done.Open()
	}
	sched.Join(h.sys, &m.done)
	writeJSON(w, http.StatusOK, m.result)
}

func (h *busiestHandler) measure() adminapi.Busiest {
	before := make(map[actor.PID]uint64, h.sys.Actors())
	var began time.Time // set inside the walk, which may first wait for another walk
	h.tree.each(context.Background(), func(a actor.ActorInfo) {
		if began.IsZero() {
			began = sched.Now(h.sys)
		}
		if a.Processed > 0 && strings.HasPrefix(a.Path, regionRoot) {
			before[a.Ref] = a.Processed
		}
	})
	sched.Sleep(h.sys, busiestInterval)
	var seconds float64
	entities, shards := []adminapi.Load{}, map[entityPath]adminapi.Load{}
	h.tree.each(context.Background(), func(a actor.ActorInfo) {
		if seconds == 0 {
			seconds = sched.Now(h.sys).Sub(began).Seconds()
		}
		handled := a.Processed - before[a.Ref]
		if handled == 0 && a.Waiting == 0 {
			return
		}
		e, ok := parseEntityPath(a.Path)
		if !ok {
			return
		}
		load := adminapi.Load{
			Type: e.typ, Shard: e.shard, ID: validText(e.id), Path: a.Path, PerSecond: float64(handled) / seconds, Waiting: a.Waiting,
		}
		entities = append(entities, load)
		if len(entities) == maxPage {
			entities = busiest(entities)
		}
		e.id = ""
		shards[e] = adminapi.Load{
			Type: e.typ, Shard: e.shard, PerSecond: shards[e].PerSecond + load.PerSecond, Waiting: shards[e].Waiting + load.Waiting,
		}
	})
	return adminapi.Busiest{
		Node: h.sys.Addr(), Entities: busiest(entities), Shards: busiest(slices.AppendSeq([]adminapi.Load{}, maps.Values(shards))),
	}
}

// busiest sorts all in place and returns the maxBusiest highest loads. It ranks by messages per
// second plus queued messages, so that a stuck entity also ranks high.
func busiest(all []adminapi.Load) []adminapi.Load {
	slices.SortFunc(all, func(a, b adminapi.Load) int {
		return cmp.Or(cmp.Compare(b.PerSecond+float64(b.Waiting), a.PerSecond+float64(a.Waiting)), cmp.Compare(a.Type, b.Type),
			cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.ID, b.ID))
	})
	return all[:min(len(all), maxBusiest)]
}
