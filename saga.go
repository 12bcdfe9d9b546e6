package troupe

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/service"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/saga"
)

// Saga starts a saga type with the state type S; see package saga. The name must never change. In
// the config, leave Name and Steps empty; Journal and Reminders default to the node's stores. The
// sagas' sharding settings are under the key "saga-<name>" in [Settings].EntityTypes. Saga needs a
// store on every node that calls it. Sagas set reminders, so a store without SQL may also need
// [StoreSettings].SQL. To begin sagas from an entity, see [SagaOutbox].
func Saga[S any](n *Node, name string, steps []saga.Step[S], cfg ...saga.Config[S]) (*saga.Sagas[S], error) {
	c, err := componentConfig(n, cfg)
	if err == nil {
		err = service.CheckName(name, c.Name)
	}
	if err == nil {
		err = n.components.CompleteSaga(name, &c.Journal, &c.Reminders, &c.Sharding)
	}
	if err != nil {
		return nil, fmt.Errorf("sagas %s: %w", wire.Excerpt(name), err)
	}
	c.Name = name
	if len(steps) > 0 {
		c.Steps = steps
	}
	return saga.Start(n.cluster, c)
}
