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

// busiestHandler finds the entities and shards of this node that handle the most messages, and
// the entities for which the most messages wait. It walks the actor tree twice on demand and compares
// the message counters, so it adds no cost to message processing.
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
	entities, backlogs := ranking{by: byWork}, ranking{by: byWaiting}
	shards := map[entityPath]adminapi.Load{}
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
		entities.add(load)
		if load.Waiting > 0 {
			backlogs.add(load)
		}
		e.id = ""
		shards[e] = adminapi.Load{
			Type: e.typ, Shard: e.shard, PerSecond: shards[e].PerSecond + load.PerSecond, Waiting: shards[e].Waiting + load.Waiting,
		}
	})
	ofShards := ranking{byWork, slices.Collect(maps.Values(shards))}
	return adminapi.Busiest{Node: h.sys.Addr(), Entities: entities.top(), Shards: ofShards.top(), Backlogs: backlogs.top()}
}

// ranking finds the maxBusiest highest loads, and keeps at most maxPage of them while it does so.
type ranking struct {
	by  func(adminapi.Load) float64
	all []adminapi.Load
}

// byWork ranks by messages per second plus queued messages.
func byWork(l adminapi.Load) float64 { return l.PerSecond + float64(l.Waiting) }

// byWaiting ranks by queued messages alone, because a slow entity handles few messages, and would
// otherwise be hidden behind fast and popular ones.
func byWaiting(l adminapi.Load) float64 { return float64(l.Waiting) }

func (r *ranking) add(l adminapi.Load) {
	r.all = append(r.all, l)
	if len(r.all) == maxPage {
		r.all = r.top()
	}
}

// top returns the highest loads, highest first. The result is never nil, so that JSON shows a list.
func (r *ranking) top() []adminapi.Load {
	slices.SortFunc(r.all, func(a, b adminapi.Load) int {
		return cmp.Or(cmp.Compare(r.by(b), r.by(a)), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.ID, b.ID))
	})
	return append([]adminapi.Load{}, r.all[:min(len(r.all), maxBusiest)]...)
}
