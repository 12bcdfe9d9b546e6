package singleton

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/started"
)

// Instance says where the instance of a singleton runs.
type Instance struct {
	// Name is the name of the singleton. That of a shard coordinator begins with "sharding-".
	Name string
	// Role is the role of the nodes that may run the instance; "" means all nodes.
	Role string
	// Node is the node that runs the instance; zero if none was found.
	Node membership.Node
	// Epoch is the instance's epoch; zero if none was found.
	Epoch actor.Epoch
}

// Instances returns all singletons that were started on a system, sorted by name. If this
// node doesn't know where an instance is, it asks the others, and blocks until they have
// answered or ctx ends. Limit ctx: while an instance can't run anywhere, nobody answers.
func Instances(ctx context.Context, sys *actor.System) []Instance {
	var all []Instance
	var looks []*look
	for _, e := range started.All[entry](sys) {
		l := &look{}
		e.agent.Tell(l)
		looks, all = append(looks, l), append(all, Instance{Name: e.config.Name, Role: e.config.Role})
	}
	for i, l := range looks {
		_ = sys.Wait(ctx, &l.done) // without an answer, the location stays unknown
		if l.done.IsOpen() {
			all[i].Node, all[i].Epoch = l.node, l.epoch
		}
	}
	return all
}

// Configs returns the settings in force of all singletons that were started on a system, sorted by
// name and without their functions and options. It doesn't block.
func Configs(sys *actor.System) (all []Config[any]) {
	for _, e := range started.All[entry](sys) {
		all = append(all, e.config)
	}
	return all
}

// look asks an agent where the instance is. The agent writes the answer before it opens
// done.
type look struct {
	done  actor.Latch
	node  membership.Node
	epoch actor.Epoch
}

// looksMax is how many looks wait for an answer. When there are more, the one that has
// waited longest gets none.
const looksMax = 100

// look answers l as soon as the instance is found.
func (a *agent) look(ctx *actor.Context, l *look) {
	if a.looks = append(a.looks, l); len(a.looks) > looksMax {
		a.looks[0].done.Open()
		a.looks = a.looks[1:]
	}
	if a.found() {
		a.show()
		return
	}
	a.core.want(ctx.Now(), true)
}

// show answers those who look for the instance.
func (a *agent) show() {
	for _, l := range a.looks {
		if a.found() {
			l.node, l.epoch = a.core.proxy.host, a.core.proxy.epoch
		}
		l.done.Open()
	}
	a.looks = nil
}
