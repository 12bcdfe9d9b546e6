package troupe

import (
	"fmt"

	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// sagaPrefix precedes the name of a saga type in the name of its entity type.
const sagaPrefix = "saga-"

// Saga starts a saga type with the state type S; see package saga. The name must never change. In
// the config, leave Name and Steps empty; Journal and Reminders default to the node's stores. The
// sagas' sharding settings are under the key "saga-<name>" in [Settings].EntityTypes. Saga needs a
// store on every node that calls it. Sagas set reminders, so a store without SQL may also need
// [StoreSettings].SQL. To begin sagas from an entity, see [SagaOutbox].
func Saga[S any](n *Node, name string, steps []saga.Step[S], cfg ...saga.Config[S]) (*saga.Sagas[S], error) {
	c, err := componentConfig(n, cfg)
	if err == nil {
		err = checkName(name, c.Name)
	}
	if err == nil {
		err = n.completeSaga(name, &c.Journal, &c.Reminders, &c.Sharding)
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

// completeSaga is the non-generic part of [Saga]. It fills in the defaults for the Journal,
// Reminders and Sharding fields of a saga.Config, to which its arguments point, and returns an
// error if a store is missing. If this node hosts the sagas, it also publishes their journal's id
// to the cluster.
func (n *Node) completeSaga(name string, journal *persistence.Journal, reminders *reminder.Store, given *sharding.Config[any]) error {
	own := *journal
	if own == nil && n.backend.Store != nil {
		*journal = n.backend.Store
	}
	if *reminders == nil {
		var err error
		if *reminders, err = n.reminders(); err != nil {
			return err
		}
	}
	switch {
	case *journal == nil:
		return errStoreRequired
	case *reminders == nil:
		return n.errNoReminders()
	}
	// Sagas are remembered entities. Set Remember temporarily, so that config.Entities doesn't
	// apply the passivation settings from the file.
	entities := *given
	if entities.Remember == nil {
		entities.Remember = remember.New(*journal)
	}
	if err := n.nameSharding(sagaPrefix+name, &entities.Name, entities.New != nil); err != nil {
		return err
	}
	entities = config.Entities(entities, n.settings.Config)
	if err := checkNoBackups(entities.Name, entities.Backups); err != nil {
		return err
	}
	entities.Name, entities.Remember = given.Name, given.Remember
	if err := n.fillLeases(entities.Role, *journal, &entities.LeaseFailover, &entities.Leases); err != nil {
		return err
	}
	*given = entities
	if !n.hosts(entities.Role, entities.ProxyOnly) {
		return nil
	}
	return n.reportJournal(hostedType{kind: sagaPrefix + name, journal: own})
}
