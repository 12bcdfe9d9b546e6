package courier

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/courier"
)

// Outbox is [courier.Outbox].
type Outbox = courier.Outbox

// Outboxes calls [courier.Outboxes].
func Outboxes(sys *actor.System) []*Outbox { return courier.Outboxes(sys) }

// Running calls [courier.Running].
func Running(sys *actor.System) []courier.Status { return courier.Running(sys) }
