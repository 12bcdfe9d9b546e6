package service

import (
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// SagaPrefix precedes the name of a saga type in the name of its entity type.
const SagaPrefix = "saga-"

// CompleteSaga is the non-generic part of troupe.Saga. It fills in the defaults for the Journal,
// Reminders and Sharding fields of a saga.Config, to which its arguments point, and returns an
// error if a store is missing. If this node hosts the sagas, it also publishes their journal's id
// to the cluster.
func (cs *Components) CompleteSaga(name string, journal *persistence.Journal, reminders *reminder.Store, given *sharding.Config[any]) error {
	own := *journal
	if own == nil && cs.store != nil {
		*journal = cs.store
	}
	if *reminders == nil {
		var err error
		if *reminders, err = cs.stores.reminders(); err != nil {
			return err
		}
	}
	switch {
	case *journal == nil:
		return errStoreRequired
	case *reminders == nil:
		return cs.stores.errNoReminders()
	}
	// Sagas are remembered entities. Set Remember temporarily, so that config.Entities doesn't
	// apply the passivation settings from the file.
	entities := *given
	if entities.Remember == nil {
		entities.Remember = remember.New(*journal)
	}
	if err := cs.NameSharding(SagaPrefix+name, &entities.Name, entities.New != nil); err != nil {
		return err
	}
	entities = config.Entities(entities, *cs.settings)
	if err := CheckNoBackups(entities.Name, entities.Backups); err != nil {
		return err
	}
	entities.Name, entities.Remember = given.Name, given.Remember
	if err := cs.FillLeases(entities.Role, *journal, &entities.LeaseFailover, &entities.Leases); err != nil {
		return err
	}
	*given = entities
	if !cs.Hosts(entities.Role, entities.ProxyOnly) {
		return nil
	}
	return cs.reportJournal(hostedType{kind: SagaPrefix + name, journal: own})
}
