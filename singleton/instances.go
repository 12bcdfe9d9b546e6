package singleton

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// Instance describes where the instance of a singleton runs.
type Instance struct {
	// Name is the name of the singleton. The names of shard coordinators begin with "sharding-".
	Name string
	// Role is the role of the nodes that may run the instance; "" means all nodes.
	Role string
	// Node is the node that runs the instance; zero if none was found.
	Node membership.Node
	// Epoch is the instance's epoch; zero if none was found.
	Epoch actor.Epoch
}

// Instances returns the locations of all singletons that were started on sys, sorted by name. If
// this node doesn't know where an instance is, it asks the other nodes, and blocks until they
// answer or ctx is done. Give ctx a deadline, because no node answers for an instance that isn't
// running anywhere.
func Instances(ctx context.Context, sys *actor.System) []Instance {
	var all []Instance
	var lookups []*lookup
	for _, e := range component.All[entry](sys) {
		l := &lookup{}
		if e.manager.TryTell(l) != nil { // the manager has stopped, and won't answer
			l.done.Open()
		}
		lookups, all = append(lookups, l), append(all, Instance{Name: e.config.Name, Role: e.config.Role})
	}
	for i, l := range lookups {
		_ = sys.Wait(ctx, &l.done) // without an answer, the location stays unknown
		if l.done.IsOpen() {
			all[i].Node, all[i].Epoch = l.node, l.epoch
		}
	}
	return all
}

// Configs returns the effective settings of all singletons that were started on sys, sorted by
// name. The factories and spawn options are omitted. Configs doesn't block.
func Configs(sys *actor.System) (all []Config[any]) {
	for _, e := range component.All[entry](sys) {
		all = append(all, e.config)
	}
	return all
}
