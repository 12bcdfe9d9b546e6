package management

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

type (
	// logTail polls nodes for new log lines on behalf of one streaming client.
	logTail struct {
		cl    *cluster.Cluster
		peers *peers
		node  string // address of the node to poll; empty for all nodes
		query url.Values
		after map[string]uint64 // number of the last log line seen, by node address
	}
)

const (
	tailInterval = time.Second
	maxTailed    = 24 // maximum number of nodes that one log stream polls
)

type liveLogHandler struct {
	cl    *cluster.Cluster
	peers *peers
	slots streamSlots
}

// tail streams the log of one node or of all nodes, until the client disconnects. Each node applies
// the request's filters to its own lines.
func (h liveLogHandler) tail(w http.ResponseWriter, r *http.Request) {
	if _, err := logQueryOf(r); err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	node := r.FormValue("node")
	if node != "" {
		addr, ok := findNode(h.cl, node)
		if !ok {
			writeError(w, r, http.StatusNotFound, "there is no member "+node)
			return
		}
		node = addr
	}
	if !h.slots.acquire(w, r) {
		return
	}
	defer h.slots.release()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	texts := make(chan string)
	query := url.Values{"level": r.Form["level"], "logger": r.Form["logger"], "text": r.Form["text"]}
	f := &logTail{h.cl, h.peers, node, query, map[string]uint64{}}
	go f.run(ctx, texts)
	w.Header().Set("Content-Type", "text/event-stream")
	stream(ctx, w, ": listening\n\n", texts)
}

// run polls the nodes every tailInterval until ctx is done, and sends their new log lines to texts
// as server-sent events.
func (f *logTail) run(ctx context.Context, texts chan<- string) {
	ticks := time.Tick(tailInterval)
	for reported := ""; ; {
		body := f.ask(ctx)
		if silent := fmt.Sprint(body.Silent); len(body.Lines) > 0 || body.Gap || silent != reported {
			reported = silent
			text, _ := json.Marshal(body) // this body can always be encoded
			select {
			case texts <- fmt.Sprintf("event: lines\ndata: %s\n\n", text):
			case <-ctx.Done():
				return
			}
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return
		}
	}
}

// ask concurrently fetches the new log lines of the selected nodes, and merges them by time. Nodes
// that fail to respond are listed in the result's Silent field.
func (f *logTail) ask(ctx context.Context) adminapi.LiveLog {
	members := slices.DeleteFunc(knownNodes(f.cl), func(addr string) bool { return f.node != "" && addr != f.node })
	members = members[:min(len(members), maxTailed)]
	answers, errs := make([]adminapi.Log, len(members)), make([]error, len(members))
	var asked sync.WaitGroup
	for i, addr := range members {
		query := url.Values{"after": {strconv.FormatUint(f.after[addr], 10)}}
		maps.Copy(query, f.query)
		asked.Go(func() { answers[i], errs[i] = f.logOf(ctx, addr, query) })
	}
	asked.Wait()
	body := adminapi.LiveLog{Lines: []adminapi.LogLine{}, Silent: map[string]string{}}
	for i, addr := range members {
		if errs[i] != nil {
			body.Silent[addr] = errs[i].Error()
			continue
		}
		f.after[addr] = answers[i].Next
		body.Gap = body.Gap || answers[i].Gap
		for _, line := range answers[i].Lines {
			line.Node = addr
			body.Lines = append(body.Lines, line)
		}
	}
	slices.SortStableFunc(body.Lines, func(a, b adminapi.LogLine) int { return a.Time.Compare(b.Time) })
	return body
}

func (f *logTail) logOf(ctx context.Context, addr string, query url.Values) (body adminapi.Log, err error) {
	r, err := f.peers.ask(ctx, addr, peerRequest{"/api/v1/log", query.Encode()})
	if err == nil && r.Status != http.StatusOK {
		err = fmt.Errorf("%s answers %d", addr, r.Status)
	}
	if err != nil {
		return adminapi.Log{}, err
	}
	return body, json.Unmarshal(r.Body, &body)
}
