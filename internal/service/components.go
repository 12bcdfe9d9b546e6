package service

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/storage/fieldrecord"
	"github.com/troupe-go/troupe/internal/storage/holds"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/receptionist"
)

// Components records the entity types, outboxes and projections that a node's setup function starts,
// so that later calls can refer to them by name, and so that they can be checked against each other
// after the setup.
//
// A troupe.Node reaches this type, so its fields and the signatures of its methods must avoid generic
// types; see the design note.
type Components struct {
	cluster  *cluster.Cluster
	sys      *actor.System
	life     *ending.Context
	settings *config.Config
	stores   *Stores
	store    persistence.Store // the node's store; nil if it has none

	types    map[string]*entityType
	hosted   []hostedType
	outboxes []Outbox
	holds    holdDirectory
	fields   fieldChecks
}

// OpenComponents starts what the components of every node rely on, and returns an empty record of
// them. life is the node's context.
func OpenComponents(life *ending.Context, cl *cluster.Cluster, settings *config.Config, stores *Stores) (_ *Components, err error) {
	cs := &Components{
		cluster: cl, sys: cl.System(), life: life, settings: settings, stores: stores, store: stores.Store(),
		types: map[string]*entityType{}, fields: fieldrecord.NewChecks(life, cl.System()),
	}
	storehealth.WatchConnections(life, cs.sys, cs.store)
	if err := receptionist.Start(cl); err != nil {
		return nil, err
	}
	if cs.holds, err = holds.Open(cl, cl.Config().Roles, cs.store); err != nil {
		return nil, err
	}
	return cs, nil
}

// Finish is called after the setup function. It checks the components against each other and against
// the settings, and starts the parts that have to know all of them.
func (cs *Components) Finish() error {
	component.AnnounceTypes(cs.sys)
	if err := errors.Join(cs.checkTypes(), checkEntityTypes(cs.sys, cs.settings), checkLateSnapshots(cs.sys)); err != nil {
		return err
	}
	if err := cs.fields.Finish(); err != nil {
		return err
	}
	// Couriers start only after setup, because an outbox may be declared before its entity types.
	if err := cs.startCouriers(); err != nil {
		return err
	}
	cs.reportMainJournal()
	if err := cs.includeInBackups(); err != nil {
		return err
	}
	if err := cs.watchStores(); err != nil {
		return err
	}
	return cs.holds.Start()
}

// HasRole reports whether the node cl has a role. Every node has the role "".
func HasRole(cl *cluster.Cluster, role string) bool {
	return role == "" || slices.Contains(cl.Config().Roles, role)
}

func (cs *Components) hasRole(role string) bool { return HasRole(cs.cluster, role) }

// CheckName returns an error if inConfig, the Name in a component's config, is set and differs from
// name.
func CheckName(name, inConfig string) error {
	if inConfig != "" && inConfig != name {
		return fmt.Errorf("the config has the name %q: leave that field empty", inConfig)
	}
	return nil
}
