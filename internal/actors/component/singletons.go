package component

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// SingletonManager is the registry entry through which [Singletons] finds one singleton.
type SingletonManager struct {
	Name, Role string
	Ref        actor.PID // answers a *SingletonLookup
}

// SingletonLookup asks a singleton's manager where the instance is. The manager writes the answer
// before it opens Done.
type SingletonLookup struct {
	Done  actor.Latch
	Node  membership.Node
	Epoch actor.Epoch
}

// SingletonInstance describes where the instance of a singleton runs.
type SingletonInstance struct {
	// Name is the name of the singleton. The names of shard coordinators begin with "sharding-".
	Name string
	// Role is the role of the nodes that may run the instance; "" means all nodes.
	Role string
	// Node is the node that runs the instance; zero if none was found.
	Node membership.Node
	// Epoch is the instance's epoch; zero if none was found.
	Epoch actor.Epoch
}

// Singletons returns the locations of all singletons that were started on sys, sorted by name. If
// this node doesn't know where an instance is, it asks the other nodes, and blocks until they
// answer or ctx is done. Give ctx a deadline, because no node answers for an instance that isn't
// running anywhere.
func Singletons(ctx context.Context, sys *actor.System) []SingletonInstance {
	var all []SingletonInstance
	var lookups []*SingletonLookup
	for _, e := range All[SingletonManager](sys) {
		l := &SingletonLookup{}
		if e.Ref.TryTell(l) != nil { // the manager has stopped, and won't answer
			l.Done.Open()
		}
		lookups, all = append(lookups, l), append(all, SingletonInstance{Name: e.Name, Role: e.Role})
	}
	for i, l := range lookups {
		_ = sys.Wait(ctx, &l.Done) // without an answer, the location stays unknown
		if l.Done.IsOpen() {
			all[i].Node, all[i].Epoch = l.Node, l.Epoch
		}
	}
	return all
}
