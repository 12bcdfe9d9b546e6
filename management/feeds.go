package management

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/clusterclass"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/management/internal/sched"
)

const feedsPath = "/api/v1/feeds"

// feedsHandler lists feeds, and lets operators resume a stopped partition or skip a record.
type feedsHandler struct {
	cl    *cluster.Cluster
	peers *peers
}

// list responds with the feeds of all nodes. If the request has a node parameter, it has already
// been routed to that node, and list reports only the local feeds.
func (h feedsHandler) list(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("node") == "" {
		writeJSON(w, http.StatusOK, h.all(r.Context()))
		return
	}
	body := adminapi.Feeds{Feeds: []adminapi.Feed{}, Unasked: []adminapi.NodeError{}}
	for _, f := range component.All[*feed.Feed](h.cl.System()) {
		body.Feeds = append(body.Feeds, h.describe(f.Stats()))
	}
	writeJSON(w, http.StatusOK, body)
}

func (h feedsHandler) describe(s feed.Stats) adminapi.Feed {
	body := adminapi.Feed{Name: s.Name, Node: h.cl.Self().Addr, Partitions: []adminapi.FeedPartition{}}
	if s.Broker != nil {
		body.Broker = s.Broker.Error()
	}
	for _, p := range s.Partitions {
		one := adminapi.FeedPartition{Partition: p.Partition.String(), Lag: p.Lag, Buffered: p.Buffered, Stopped: p.Stopped != nil}
		if err := cmp.Or(p.Stopped, p.Stalled); err != nil {
			one.Trouble = err.Error()
		}
		if p.Skippable {
			one.Offset, one.Temporary = &p.Offset, h.blameless(p)
		}
		body.Partitions = append(body.Partitions, one)
	}
	return body
}

// blameless reports whether partition p may have stopped or stalled because of an outage or a
// rolling update, rather than because of a bad record.
func (h feedsHandler) blameless(p feed.PartitionStats) bool {
	switch {
	case health.Of(h.cl).Latest().InOutageOrRollout(h.cl.Members()):
		return true
	// If all members are reachable, the record may be the cause.
	case errors.Is(p.Stalled, actor.ErrTimeout):
		return len(h.cl.Unreachable()) > 0
	}
	return p.Stalled != nil && clusterclass.Of(p.Stalled).Blameless()
}

func (h feedsHandler) all(ctx context.Context) adminapi.Feeds {
	answers, unasked := askMembers[adminapi.Feeds](ctx, h.peers, feedsPath)
	body := adminapi.Feeds{Feeds: []adminapi.Feed{}, Unasked: unasked}
	for _, answer := range answers {
		body.Feeds = append(body.Feeds, answer.Feeds...)
	}
	slices.SortStableFunc(body.Feeds, func(a, b adminapi.Feed) int { return cmp.Compare(a.Name, b.Name) })
	return body
}

// change resumes a feed's partition, or skips a record. If the request names no node, change
// forwards it to the node that consumes the partition.
func (h feedsHandler) change(w http.ResponseWriter, r *http.Request) {
	name := pathRest(r)
	p, operation, err := feedChangeOf(r)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	if r.FormValue("node") == "" {
		node, err := h.nodeOf(r.Context(), name, p)
		if err != nil {
			writeError(w, r, http.StatusNotFound, err.Error())
			return
		}
		r.Form.Set("node", node)
		h.peers.forward(w, r, node, feedsPath+"/"+url.PathEscape(name))
		return
	}
	running := component.All[*feed.Feed](h.cl.System())
	i := slices.IndexFunc(running, func(f *feed.Feed) bool { return f.Stats().Name == name })
	if i < 0 {
		writeError(w, r, http.StatusNotFound, "no feed ["+name+"] runs on "+h.cl.Self().Addr)
		return
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), statusTimeout)
	defer cancel()
	switch err := operation(ctx, running[i]); {
	case err == nil:
		writeJSON(w, http.StatusOK, h.describe(running[i].Stats()))
	case errclass.Of(err) == errclass.InDoubt:
		writeError(w, r, http.StatusGatewayTimeout, "the partition may still carry the command out: "+err.Error())
	default:
		writeError(w, r, http.StatusConflict, err.Error())
	}
}

func (h feedsHandler) nodeOf(ctx context.Context, name string, p feed.Partition) (string, error) {
	all := h.all(ctx)
	for _, f := range all.Feeds {
		if f.Name == name && slices.ContainsFunc(f.Partitions, func(one adminapi.FeedPartition) bool { return one.Partition == p.String() }) {
			return f.Node, nil
		}
	}
	if len(all.Unasked) > 0 {
		return "", fmt.Errorf("partition %v of feed [%s] wasn't found, but not all nodes have answered: %s", p, name, all.Unasked[0].Error)
	}
	return "", fmt.Errorf("no node has partition %v of a feed [%s]", p, name)
}

func feedChangeOf(r *http.Request) (p feed.Partition, operation func(context.Context, *feed.Feed) error, err error) {
	text := r.FormValue("partition")
	slash := strings.LastIndex(text, "/")
	number, err := strconv.ParseInt(text[slash+1:], 10, 32)
	if err != nil || slash < 1 {
		return p, nil, errors.New("name the partition by its topic and its number, such as payments/3")
	}
	p = feed.Partition{Topic: text[:slash], Number: int32(number)}
	switch strings.ToLower(r.FormValue("operation")) {
	case "resume":
		return p, func(ctx context.Context, f *feed.Feed) error { return f.Resume(ctx, p) }, nil
	case "skip": // require the offset, so that a repeated request can't skip another record
		offset, err := strconv.ParseInt(r.FormValue("offset"), 10, 64)
		if err != nil {
			return p, nil, errors.New("name the record to skip by its offset, such as 17")
		}
		return p, func(ctx context.Context, f *feed.Feed) error { return f.Skip(ctx, p, offset) }, nil
	}
	return p, nil, errors.New("operation not supported: choose Resume or Skip")
}
