package troupe

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding/remember"
)

// Limit declares a named limit on the attempts of saga steps in the whole cluster; see [saga.Limit].
// The name has 1 to 32 letters, digits, - and _, and must never change. Any step of any saga type
// can use the limit:
//
//	model := troupe.Must(troupe.Limit(n, "model", saga.LimitConfig{Total: 5, PerKey: 2}))
//	step := saga.Step[Ticket]{Name: "draft", Do: draft, Limit: model, LimitKey: tenantOf}
//
// The limit is stored in the node's store as an entity of the type "limit-<name>", and exchanges
// durable messages with the sagas. It has a courier, and so has each saga type, because any of them
// may still hold permits from an earlier release. Call Limit on every node that has the limit's
// role or the role of a saga type. Nodes with the limit's role must also start the saga types that
// use it, because the limit serves only the types of its node.
func Limit(n *Node, name string, cfg saga.LimitConfig) (*saga.Limit, error) {
	const nameMax = 32
	if name == "" || len(name) > nameMax {
		return nil, fmt.Errorf("limit %.100q: want a name of 1 to %d letters, digits, - and _", name, nameMax)
	}
	if err := cmp.Or(n.life.CheckCall(1), cfg.Validate()); err != nil {
		return nil, fmt.Errorf("limit %s: %w", wire.Excerpt(name), err)
	}
	rules := permit.Rules{Total: cfg.Total, PerKey: cfg.PerKey, Starts: cfg.Starts}
	if cfg.Starts > 0 {
		rules.Period = cmp.Or(cfg.Period, time.Minute)
	}
	limit, err := permit.Start(n.System(), name, rules, func(l *permit.Limit) (actor.Ref[permit.Command], error) {
		return startLimitEntity(n, l, cfg.Role)
	})
	if err != nil {
		return nil, fmt.Errorf("limit %s: %w", wire.Excerpt(name), err)
	}
	return (*saga.Limit)(limit), nil
}

// startLimitEntity isn't a method of Node, because the generic types in its signature would then be
// compiled again in every package that names a Node.
func startLimitEntity(n *Node, l *permit.Limit, role string) (entity actor.Ref[permit.Command], err error) {
	var cfg EntityConfig[*permit.Queue, permit.Command]
	cfg.Sharding.Role, cfg.Sharding.Shards = role, 1
	// The entity has timers, so it must restart after a crash even if no message arrives.
	if n.stores.Store() != nil {
		cfg.Sharding.Remember = remember.New(n.stores.Store())
	}
	// The behaviour decides when to save a snapshot, but DeleteEvents requires an interval too.
	cfg.Persistence.SnapshotEvery, cfg.Persistence.DeleteEvents = math.MaxInt32, true
	// Every attempt sends the limit two or three messages, so separate appends would bound its rate.
	cfg.Persistence.CommandsPerAppend = 256
	entities, err := EventSourcedFunc(n, permit.TypeOf(l.Name()), func(*Entity) *permit.Behaviour { return l.NewBehaviour() }, cfg)
	if err != nil {
		return entity, err
	}
	return entities.Ref(permit.EntityID), nil
}
