package service

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// hostedType names a persistent entity type, saga type or singleton that this node hosts, together
// with its stores.
type hostedType struct {
	kind      string
	journal   persistence.Journal       // the type's own journal; nil if it uses the node's store
	snapshots persistence.SnapshotStore // the type's snapshot store; nil if it has none
}

// journalID returns the unique id of the journal that t uses, or "" if that journal doesn't provide
// an id.
func (cs *Components) journalID(t hostedType) string {
	journal := journals.UnwrapBreakers(t.journal)
	if journal == nil {
		journal = cs.store
	}
	if identified, ok := journal.(interface{ ID() string }); ok {
		return identified.ID()
	}
	return ""
}

func (t hostedType) joinSetting(id string) membership.Setting {
	return membership.Setting{Key: journalSetting + "." + t.kind, Value: id}
}

// reportJournal records t as hosted, and publishes the id of its journal, so that the cluster can
// reject a node that uses a different journal for the same type. A journal without an id is never
// rejected. Call reportJournal before the type's sharding starts.
func (cs *Components) reportJournal(t hostedType) error {
	cs.hosted = append(cs.hosted, t)
	id := cs.journalID(t)
	if id == "" {
		return nil
	}
	// The check at the join isn't enough: it compares the new node with a single member, which may
	// not host the type. Give the id to sharding too, which compares all hosts.
	if cs.cluster.Config().Membership.Compatibility == membership.Enforce {
		component.SetJournalID(cs.sys, t.kind, id)
	}
	if t.journal == nil {
		return nil // reportMainJournal adds the join setting after setup
	}
	clusteraccess.Of(cs.cluster.System()).AddSetting(t.joinSetting(id))
	// The declaration is compared with every member, and also if the cluster only warns.
	declaration := clusteraccess.Declaration{Kind: "entities", Name: t.kind}
	return declareShared(cs.cluster, declaration, membership.Setting{Key: "Journal", Value: id})
}

// declareShared declares s as a setting of the component d that has to be equal on all nodes. The
// setting is mandatory (Must) if the cluster enforces compatibility, and advisory (Should)
// otherwise.
func declareShared(cl *cluster.Cluster, d clusteraccess.Declaration, s membership.Setting) error {
	if cl.Config().Membership.Compatibility == membership.Enforce {
		d.Must = []membership.Setting{s}
	} else {
		d.Should = []membership.Setting{s}
	}
	return clusteraccess.Of(cl.System()).Declare(d)
}

// watchStores starts monitoring the node's store and the journals of its hosted types: they are
// checked for dangerous database settings, and their statistics are added to the metrics. A store
// that several types share is monitored only once.
func (cs *Components) watchStores() error {
	var watched []persistence.Journal
	watch := func(name, kind string, journal persistence.Journal) (err error) {
		journal = journals.UnwrapBreakers(journal)
		if journal == nil || reflect.ValueOf(journal).Comparable() && slices.Contains(watched, journal) {
			return nil
		}
		watched = append(watched, journal)
		if store, ok := journal.(storekit.StatsProvider); ok {
			err = storehealth.AddStats(cs.sys, kind, store)
		}
		if store, ok := journal.(persistence.Diagnoser); ok {
			err = errors.Join(err, storehealth.WatchSettings(cs.life, cs.sys, name, store, cs.settings.Management.Accepted))
		}
		return err
	}
	err := watch("the node's store", "", cs.store)
	for _, t := range cs.hosted {
		err = errors.Join(err, watch(fmt.Sprintf("the journal of %q", t.kind), t.kind, t.journal))
	}
	return err
}

// maxJoinSettings is the number of settings in a join request at which reportMainJournal stops
// adding more. A request can carry 128; the remainder is reserved for the cluster and the
// application.
const maxJoinSettings = 112

// reportMainJournal adds a setting with the journal's id to the join request for each hosted type
// that uses the node's main store. It runs after the setup function, and omits the types that no
// longer fit into the request.
func (cs *Components) reportMainJournal() {
	cfg := cs.cluster.Config()
	inMain := slices.DeleteFunc(slices.Clone(cs.hosted), func(t hostedType) bool { return t.journal != nil })
	freeSlots := maxJoinSettings - len(cfg.Membership.Settings) - (len(cs.hosted) - len(inMain))
	bytesLeft := cmp.Or(cfg.Remote.FrameMax, math.MaxInt) / 4 // the join request must fit into one frame
	for i, t := range inMain {
		s := t.joinSetting(cs.journalID(t))
		bytesLeft -= len(s.Key) + len(s.Value)
		if s.Value != "" && i < freeSlots && bytesLeft >= 0 {
			clusteraccess.Of(cs.cluster.System()).AddSetting(s)
		}
	}
}

// journalToProject returns the journal that a projection should read. own is the journal in its
// entities' config, if any. A nil result means that the projection reads the node's store.
func (cs *Components) journalToProject(own persistence.Journal) (persistence.ReadJournal, error) {
	own = journals.UnwrapBreakers(own)
	readable, ok := own.(persistence.ReadJournal)
	switch {
	case isNil(own): // may be a nil pointer on a node that isn't a host
		return nil, nil
	case !ok: // if own isn't a wrapper of the node's store, reading that store would miss every event
		return nil, fmt.Errorf("the journal of its entities, a %T, isn't a persistence.ReadJournal: set ProjectionConfig.Projection.Journal "+
			"to the store that has their events, which is Node.Backend().Store if their journal wraps the node's store", own)
	case cs.store == nil:
		return readable, nil
	}
	return entityJournal{readable, cs.store}, nil
}

// entityJournal pairs an entity type's own journal with the node's main store. A projection needs
// both, because its stored offset is kept beside the main store, and may have been recorded while
// the projection was reading that store.
type entityJournal struct {
	persistence.ReadJournal
	node persistence.ReadJournal
}

// EntityAndNodeJournal returns the entity type's journal and the node's main store. Package
// projection finds this method by a type assertion.
func (j entityJournal) EntityAndNodeJournal() (entities, node persistence.ReadJournal) {
	return j.ReadJournal, j.node
}
