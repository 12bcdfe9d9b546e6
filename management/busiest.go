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
)

const (
	// busiestInterval is the time over which rates are measured.
	busiestInterval = time.Second
	maxBusiest      = 20
)

// busiestDuration allows for two walks through millions of actors.
func busiestDuration(q url.Values) time.Duration { return 2 * walkDuration(q) }

// busiestHandler finds the entities and shards of this node that handle the most messages. It
// compares two walks through the tree, so messages cost nothing while nobody looks.
type busiestHandler struct {
	sys  *actor.System
	tree *walker

	mu      sync.Mutex
	current *measurement // nil: none is running
}

// measurement is shared by all requests that arrive while it runs.
type measurement struct {
	done   chan struct{}
	result adminapi.Busiest
}

func (h *busiestHandler) list(w http.ResponseWriter, _ *http.Request) {
	h.mu.Lock()
	m, first := h.current, h.current == nil
	if first {
		m = &measurement{done: make(chan struct{})}
		h.current = m
	}
	h.mu.Unlock()
	if first {
		m.result = h.measure()
		h.mu.Lock()
		h.current = nil
		h.mu.Unlock()
		close(m.done)
	}
	<-m.done
	writeJSON(w, http.StatusOK, m.result)
}

func (h *busiestHandler) measure() adminapi.Busiest {
	before := make(map[actor.PID]uint64, h.sys.Actors())
	var began time.Time // of the first walk, which may have waited for another
	h.tree.each(context.Background(), func(a actor.ActorInfo) {
		if began.IsZero() {
			began = time.Now()
		}
		if a.Processed > 0 && strings.HasPrefix(a.Path, regionRoot) {
			before[a.Ref] = a.Processed
		}
	})
	time.Sleep(busiestInterval)
	var seconds float64
	entities, shards := []adminapi.Load{}, map[entityPath]adminapi.Load{}
	h.tree.each(context.Background(), func(a actor.ActorInfo) {
		if seconds == 0 {
			seconds = time.Since(began).Seconds()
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

// busiest keeps the highest loads. A waiting message counts like one that was handled in a second, so
// an entity that is stuck stands out, too.
func busiest(all []adminapi.Load) []adminapi.Load {
	slices.SortFunc(all, func(a, b adminapi.Load) int {
		return cmp.Or(cmp.Compare(b.PerSecond+float64(b.Waiting), a.PerSecond+float64(a.Waiting)), cmp.Compare(a.Type, b.Type),
			cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.ID, b.ID))
	})
	return all[:min(len(all), maxBusiest)]
}
