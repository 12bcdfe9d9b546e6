package management

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/sharding"
)

type nodesHandler struct {
	cl     *cluster.Cluster
	peers  *peers
	doctor doctorHandler
}

func (h nodesHandler) figures(w http.ResponseWriter, r *http.Request) {
	sys := h.cl.System()
	body := adminapi.Figures{
		Time: sys.Clock().Now().UTC(), Version: h.cl.State().SelfMember().AppVersion, Warnings: []string{},
		Findings: h.doctor.examine(r).findingBodies(), Types: []adminapi.TypeFigures{},
		MailboxBytes: sys.MailboxBytes(), Goroutines: runtime.NumGoroutine(),
	}
	for _, f := range body.Findings {
		body.Warnings = append(body.Warnings, f.Problem)
	}
	for _, t := range sys.TypeStats() {
		body.MailboxMessages += t.Waiting
	}
	asks := askStatsOf(sys)
	for _, region := range component.All[sharding.Region](sys) {
		s := region.Stats()
		figures := typeFiguresOf(region.Name(), s, asks)
		figures.BuiltIn = component.IsBuiltInEntityType(sys, region.Name())
		body.Types = append(body.Types, figures)
		body.Shards, body.Entities, body.Waiting = body.Shards+s.Shards, body.Entities+s.Entities, body.Waiting+s.Waiting
	}
	for reason := actor.DropStopped; reason <= actor.DropOverloaded; reason++ {
		body.DeadLetters += sys.Dropped(reason)
	}
	if remoting := h.cl.Remote(); remoting != nil {
		s := remoting.Stats()
		body.Sent, body.Received = s.Sent, s.Received
		body.SentBytes, body.ReceivedBytes, body.QueuedBytes = s.SentBytes, s.ReceivedBytes, s.QueuedBytes
	}
	if load, ok := loadOf(h.cl); ok {
		body.CPU = &load.CPU
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	body.HeapBytes = memory.HeapAlloc
	writeJSON(w, http.StatusOK, body)
}

// list responds with the summary statistics of one page of members, which it queries concurrently.
func (h nodesHandler) list(w http.ResponseWriter, r *http.Request) {
	offset, errOffset := intParam(r.URL.Query(), "offset", 0, 0, 1<<30)
	limit, errLimit := intParam(r.URL.Query(), "limit", pageSize, 1, pageSize)
	if err := errors.Join(errOffset, errLimit); err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	members := knownNodes(h.cl)
	from := min(offset, len(members))
	to := min(from+limit, len(members))
	body := adminapi.Nodes[json.RawMessage]{Nodes: make([]adminapi.Node[json.RawMessage], to-from), Total: len(members)}
	if to < len(members) {
		body.Next = to
	}
	sched.Each(h.cl.System(), to-from, func(i int) { body.Nodes[i] = h.figuresOf(r.Context(), members[from+i]) })
	writeJSON(w, http.StatusOK, body)
}

func (h nodesHandler) figuresOf(ctx context.Context, addr string) adminapi.Node[json.RawMessage] {
	r, err := h.peers.ask(ctx, addr, peerRequest{Path: "/api/v1/figures"})
	switch {
	case err != nil:
		return adminapi.Node[json.RawMessage]{Node: addr, Error: err.Error()}
	case r.Status != http.StatusOK || !json.Valid(r.Body):
		return adminapi.Node[json.RawMessage]{Node: addr, Error: fmt.Sprintf("%s answers %d", addr, r.Status)}
	}
	return adminapi.Node[json.RawMessage]{Node: addr, Figures: r.Body}
}

func typeFiguresOf(name string, s sharding.Stats, snapshots []asks.StatsSnapshot) adminapi.TypeFigures {
	t := adminapi.TypeFigures{Type: name, Entities: s.Entities, Delivered: s.Delivered, Failed: s.Failed, Latency: []adminapi.LatencyBucket{}}
	at := slices.IndexFunc(snapshots, func(a asks.StatsSnapshot) bool { return a.Name == name })
	if at < 0 {
		return t
	}
	t.AsksFailed = snapshots[at].Failed
	bounds := append(asks.LatencyBounds(), 0)
	for i, n := range snapshots[at].Buckets {
		if n > 0 {
			t.Latency = append(t.Latency, adminapi.LatencyBucket{UpToSeconds: bounds[i].Seconds(), Asks: n})
		}
	}
	return t
}
