package sharding

import (
	"net/url"
	"reflect"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/replicas"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// receiverFactory is a [Config].New whose result has lost its static type.
type receiverFactory func(*Entity) any

// describeForReplicas returns the description of the entity type that package replicated needs.
func (e *engine) describeForReplicas(newEntity receiverFactory) *replicas.EntityType {
	prefix := host.RegionRoot + e.name + "/"
	return &replicas.EntityType{
		Name: e.name, Ref: e.ref,
		IDOf: func(pid actor.PID) (string, bool) {
			below, inRegion := strings.CutPrefix(pid.Path(), prefix)
			_, name, inShard := strings.Cut(below, "/")
			id, err := url.PathUnescape(name)
			return id, inRegion && inShard && !strings.Contains(name, "/") && err == nil
		},
		Removed: func() []gossip.Tombstone { return gossip.StateOf(e.cluster.State().State).Tombstones() },
		Sample:  sync.OnceValue(func() replicas.Replica { return e.sampleReplica(newEntity) }),
	}
}

// sampleReplica implements [replicas.EntityType].Sample.
func (e *engine) sampleReplica(newEntity receiverFactory) (replica replicas.Replica) {
	defer contain.Panic(func(p *actor.PanicError) {
		e.sys.Log().Debug().Str("sharding", e.name).Err(p).Msg("the factory has rejected the placeholder id")
	})
	if persistent, ok := newEntity((*Entity)(host.Detached(sampleID, 0))).(interface{ Behaviour() any }); ok {
		replica, _ = persistent.Behaviour().(replicas.Replica)
	}
	return replica
}

// resumeReplicationWhenUp lets the node continue the replication of its predecessors, if the
// entities of t are replicas. After a restart of the whole zone no entity runs, and only the factory
// knows the journal, so it is called once. Types that can't be replicas are spared that call.
func (e *engine) resumeReplicationWhenUp(t *replicas.EntityType, messages reflect.Type) {
	e.cluster.Up().Notify(func() {
		hosts := e.cluster.State().SelfMember().HasRole(e.config.Role)
		if !hosts || !replicas.CanReplicate(e.sys.Registry(), messages) {
			return
		}
		// On a node that is already Up, the factory may use the result of Start, which hasn't returned yet.
		e.sys.Clock().AfterFunc(tickEvery, func() {
			if e.sys.Stopping() {
				return
			}
			e.sys.Executor().Go(func() {
				if sample := t.Sample(); sample != nil {
					sample.ResumeReplication(e.sys, t)
				}
			})
		})
	})
}
