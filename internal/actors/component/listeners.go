package component

import (
	"net"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// listenerFilter is the registry entry that selects the listeners which a system must not serve.
type listenerFilter func(net.Listener) bool

// ExcludeListeners makes troupe.Node.ServeConns close the listeners for which excludes returns true,
// instead of serving them. The simulator and the test kits call it before a program's setup function,
// for systems that can't wait for real sockets. A second call replaces the first.
func ExcludeListeners(sys *actor.System, excludes func(net.Listener) bool) error {
	return Put(sys, "exclusion", listenerFilter(excludes))
}

// IsExcludedListener reports whether [ExcludeListeners] has excluded l from sys.
func IsExcludedListener(sys *actor.System, l net.Listener) bool {
	return slices.ContainsFunc(All[listenerFilter](sys), func(excludes listenerFilter) bool { return excludes(l) })
}
