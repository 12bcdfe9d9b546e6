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
	// entityTimeout limits the reads of one request. With the search for a member, it is below the default timeout of the command line.
	entityTimeout = 5 * time.Second
	// impliedTimeout is how long a state may take that the client hasn't asked for.
	impliedTimeout = 500 * time.Millisecond
	// maxPartReads is how many reads of one part may run at the same time.
	maxPartReads = 8
)

// The values of the parameter include.
const (
	partPlace     = "place"  // in every answer
	partSource    = "source" // in every answer with more than the place
	partHost      = "host"
	partState     = "state"
	partReminders = "reminders"
	partStuck     = "stuck"
	partHistory   = "history"
)

func entityParts() []string {
	return []string{partPlace, partSource, partHost, partState, partReminders, partStuck, partHistory}
}

// entityQuery is what a client wants to know about an entity.
type entityQuery struct {
	typ, id string
	parts   []string // none: only the place, as release 0.5 answers
	at      uint64   // the state after this event; 0: the latest
	before  uint64   // the history before this event; 0: the latest
	limit   int

	isImplied bool // the client hasn't asked for the state, so it waits neither for other members nor long for the store
}

// name returns the persistence id of the entity, which is also its name as a receiver of durable messages.
func (q entityQuery) name() string { return q.typ + "/" + q.id }

func (q entityQuery) timeout() time.Duration {
	if q.isImplied {
		return impliedTimeout
	}
	return entityTimeout
}

func (q entityQuery) path() string { return entitiesPath + url.PathEscape(q.name()) }

// entityDuration returns how long a request about an entity may take.
func entityDuration(query url.Values) time.Duration {
	include, changes := query.Get("include"), query.Has("operation") || query.Has("type")
	if include == partPlace || include == partSource || changes {
		return 0
	}
	return entityTimeout
}

// detailsHandler shows an entity. It sends the entity no message, so it starts nothing.
type detailsHandler struct {
	cl       *cluster.Cluster
	peers    *peers
	journal  persistence.EventReader  // nil: neither states nor events are shown
	reads    map[string]chan struct{} // by part: a slot for each read that runs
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

func (h detailsHandler) hosts(region sharding.Region) bool {
	c := region.Config()
	return !c.ProxyOnly && (c.Role == "" || slices.Contains(h.cl.Config().Roles, c.Role))
}
