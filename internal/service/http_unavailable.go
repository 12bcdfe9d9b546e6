package service

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
	"github.com/troupe-go/troupe/internal/ops/logging"
)

const (
	// unavailableSummaryAfter is the longest time for which a failed request is missing from the log.
	unavailableSummaryAfter = 30 * time.Second
	// unavailableRoutesMax limits the routes that are counted separately. A limit is needed because
	// a route without a pattern is named after a path, which the client chooses.
	unavailableRoutesMax = 100
)

// unavailableLog warns of the requests that fail with the status 503. An outage fails thousands of
// them, so only the first failure with each cause is logged at once. The others are counted for each
// route, and logged as a summary. Each failure appears in the count of exactly one line.
type unavailableLog struct {
	sys    *actor.System
	causes logging.Causes

	mu      sync.Mutex                  // guards the fields below
	routes  map[string]unloggedRequests // each route that has ever failed
	summary actor.Timer                 // nil unless a summary is scheduled
}

// unloggedRequests holds the failures of one route that await the next summary.
type unloggedRequests struct {
	count int
	cause string // the cause of the latest failure
}

// add records that r has failed with the status 503.
func (l *unavailableLog) add(r *http.Request, cause string) {
	if httpserver.IsProbe(r) { // a probe fails during every start and stop
		return
	}
	route := l.track(routeOf(r))
	// The path is passed as the id, so that causes that differ only in an entity's id count as one.
	if due, _ := l.causes.Take(l.sys.Clock().Now(), route, fmt.Sprintf("%.200s", r.URL.Path), cause); due {
		l.warn(route, 1, cause)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.routes[route] = unloggedRequests{l.routes[route].count + 1, cause}
	if l.summary == nil && !l.sys.Stopped().IsOpen() {
		l.summary = l.sys.Clock().AfterFunc(unavailableSummaryAfter, l.flush)
	}
}

// track returns the name under which the failures of a route are counted.
func (l *unavailableLog) track(route string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.routes[route]; known {
		return route
	}
	if len(l.routes) >= unavailableRoutesMax {
		return "other routes"
	}
	l.routes[route] = unloggedRequests{}
	return route
}

// flush logs the failures that have only been counted so far.
func (l *unavailableLog) flush() {
	l.mu.Lock()
	if l.summary != nil {
		l.summary.Stop()
		l.summary = nil
	}
	unlogged := maps.Clone(l.routes)
	for route := range l.routes {
		l.routes[route] = unloggedRequests{}
	}
	l.mu.Unlock() // a slow log must not delay the responses of other requests
	for _, route := range slices.Sorted(maps.Keys(unlogged)) {
		if requests := unlogged[route]; requests.count > 0 {
			l.warn(route, requests.count, requests.cause)
		}
	}
}

func (l *unavailableLog) warn(route string, count int, cause string) {
	l.sys.Slog().Warn("requests have failed with the status 503", "route", route, "count", count, "error", cause)
}

// routeOf returns the pattern that r has matched. If the router doesn't set one, it returns the
// method and the first segment of the path, because later segments usually contain ids.
func routeOf(r *http.Request) string {
	if r.Pattern != "" {
		return r.Pattern
	}
	first, _, more := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	route := fmt.Sprintf("%.16s /%.64s", r.Method, first)
	if more {
		route += "/..."
	}
	return route
}
