package management

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// handlers are the functions behind a path, by method.
type handlers map[string]http.HandlerFunc

// route is a path that needs the token. If the path ends in a slash, more has to follow,
// such as the address of a member. Handlers find it with [pathRest].
type route struct {
	path         string
	handlers     handlers
	perNode      bool // the response is about a single node, so ?node=… forwards the request
	takesMessage bool // a PUT sends a message, which may be the whole body
	// duration returns how long the handler itself may work. nil: less than the forwarding timeout.
	duration func(query url.Values) time.Duration
}

// routeTable has all routes that need the token.
type routeTable []route

// find returns the route for a path as it was sent, and what follows it.
func (t routeTable) find(path string) (found *route, rest string) {
	for i := range t {
		r := &t[i]
		if path == r.path {
			return r, ""
		}
		if rest, ok := strings.CutPrefix(path, r.path); ok && strings.HasSuffix(r.path, "/") {
			if rest, err := url.PathUnescape(rest); err == nil {
				return r, rest
			}
		}
	}
	return nil, ""
}

func (rt *route) dispatch(w http.ResponseWriter, r *http.Request) {
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	if f := rt.handlers[method]; f != nil {
		f(w, r)
		return
	}
	allowed := strings.Join(slices.Sorted(maps.Keys(rt.handlers)), ", ")
	w.Header().Set("Allow", allowed)
	writeError(w, r, http.StatusMethodNotAllowed, "allowed here: "+allowed)
}
