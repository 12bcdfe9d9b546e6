package ddata

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
)

// Messages to the replicator from its own node.
type (
	tick        struct{}
	resumeTicks struct{}
	flushDeltas struct{}
	changed     struct{ keys []string }
	save        struct{ batch []Replacement }
	problem     struct{ err error }
	// subscribe asks the replicator to send the changes of key to a subscriber, the actor in the
	// field who. A key that ends with * matches all keys with that prefix. make converts a changed
	// item to the message for the subscriber, or returns nil if nothing should be sent.
	subscribe struct {
		key  string
		who  actor.PID
		make func(i core.Item) any
	}
	unsubscribe struct {
		key string
		who actor.PID
	}
)

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (tick) MarkIdlePoll() {}
