package management

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

const (
	// entityTimeout limits the time for reading an entity's details. It is short enough that
	// finding a suitable member and then reading the details fits within the troupe command's
	// default timeout.
	entityTimeout = 5 * time.Second
	// impliedTimeout limits the time for reading an entity's state when the state is included by
	// default, without the client having requested it.
	impliedTimeout = 500 * time.Millisecond
	// maxPartReads is the maximum number of concurrent reads of one kind, such as entity states or
	// event histories, across all requests.
	maxPartReads = 8
)

// Values of the include parameter. Each selects one part of the response about an entity.
const (
	partPlace = "place" // the entity's shard and host; always included
	// partSource selects the description of the node that read the details. It is included whenever
	// a response contains more than the entity's location.
	partSource    = "source"
	partHost      = "host"
	partState     = "state"
	partReminders = "reminders"
	partStuck     = "stuck"
	partHistory   = "history"
)

func entityParts() []string {
	return []string{partPlace, partSource, partHost, partState, partReminders, partStuck, partHistory}
}

// entityQuery holds the parsed parameters of a request for an entity's details.
type entityQuery struct {
	typ, id string
	// parts lists the requested parts of the response. If it is nil, the response contains only the
	// entity's location.
	parts []string
	// at requests the state as it was after the event with this sequence number; 0 requests the
	// latest state.
	at uint64
	// before limits the entity's history to the events whose sequence numbers are below this value;
	// 0 requests the latest events.
	before uint64
	limit  int

	// isImplied is set if the entity's state is included by default and the client didn't request
	// it. The state is then read only on this node, and with a short timeout.
	isImplied bool
}

// name returns the persistence id of the entity, which is also its name as a receiver of durable
// messages.
func (q entityQuery) name() string { return q.typ + "/" + q.id }

func (q entityQuery) timeout() time.Duration {
	if q.isImplied {
		return impliedTimeout
	}
	return entityTimeout
}

func (q entityQuery) path() string { return entitiesPath + url.PathEscape(q.name()) }

// entityDuration returns the time allowed for reading the entity details that query requests. It
// returns 0 if the request only locates the entity or a node to ask, stops the entity, or sends it
// a message.
func entityDuration(query url.Values) time.Duration {
	include, changes := query.Get("include"), query.Has("operation") || query.Has("type")
	if include == partPlace || include == partSource || changes {
		return 0
	}
	return entityTimeout
}

// detailsHandler serves the details of one entity, such as its location, state and history. It
// sends the entity no message, so it never starts the entity.
type detailsHandler struct {
	cl      *cluster.Cluster
	peers   *peers
	journal persistence.EventReader // Config.Journal; if nil, states and events are hidden
	// reads holds a semaphore for each part of the response (state, history and so on), which
	// limits the concurrent reads of that part.
	reads    map[string]chan struct{}
	erasures *erasureFinder
}

func newDetailsHandler(cl *cluster.Cluster, peers *peers, journal persistence.EventReader) detailsHandler {
	h := detailsHandler{cl, peers, journal, map[string]chan struct{}{}, &erasureFinder{journal: journal}}
	for _, part := range entityParts() {
		h.reads[part] = make(chan struct{}, maxPartReads)
	}
	return h
}

func (h detailsHandler) queryOf(r *http.Request) (q entityQuery, err error) {
	q.typ, q.id, _ = strings.Cut(pathRest(r), "/")
	var errs [4]error
	q.at, errs[0] = eventParam(r.Form, "at")
	q.before, errs[1] = eventParam(r.Form, "before")
	q.limit, errs[2] = intParam(r.Form, "limit", pageSize, 1, maxPage)
	switch include := strings.Join(r.Form["include"], ","); {
	case include == "all":
		q.parts = entityParts()
	case include == partPlace:
	case include != "":
		q.parts = strings.Split(include, ",")
	case h.journal != nil || q.at > 0:
		q.parts, q.isImplied = []string{partState}, q.at == 0
	}
	for _, part := range q.parts {
		if h.reads[part] == nil {
			errs[3] = fmt.Errorf("include has %.20q: want all, or some of %s", part, strings.Join(entityParts(), ","))
		}
	}
	return q, errors.Join(errs[:]...)
}

// hosts reports whether this node is eligible to host the shards of region.
func (h detailsHandler) hosts(region sharding.Region) bool {
	c := region.Config()
	return !c.ProxyOnly && (c.Role == "" || slices.Contains(h.cl.Config().Roles, c.Role))
}
