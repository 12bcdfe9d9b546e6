package management

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// handlers maps HTTP methods to the handler functions of one route.
type handlers map[string]http.HandlerFunc

// route is an API endpoint that requires authentication. A path that ends in a slash is a prefix,
// which must be followed by an argument such as a member's address. Handlers read that argument
// with [pathRest].
type route struct {
	path     string
	handlers handlers
	// perNode is set if a client can use ?node=… to have the request forwarded to another node.
	perNode bool
	// takesMessage is set if a PUT to the route sends a message to an actor. The request body may
	// then be the message's JSON.
	takesMessage bool
	// duration returns the handler's time allowance, which is added to forwardTimeout when the
	// request is forwarded to another node. It is nil for routes that need no extra time.
	duration func(query url.Values) time.Duration
}

// routeTable lists all routes that require authentication.
type routeTable []route

// find returns the route that matches the escaped URL path, or nil if there is none. For a prefix
// route, rest is the unescaped remainder of the path.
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
