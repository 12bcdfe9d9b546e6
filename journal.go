package troupe

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/unwrap"
	"github.com/troupe-go/troupe/internal/clustered/diagnoses"
	"github.com/troupe-go/troupe/internal/clustered/storestats"
	"github.com/troupe-go/troupe/internal/local/journalid"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// hostedType is a type of persistent entities or sagas that the node hosts.
type hostedType struct {
	kind      string
	journal   persistence.Journal       // nil: the node's store
	snapshots persistence.SnapshotStore // nil: none
}

// journalID returns the id of a type's journal, or "" if the journal has none.
func (n *Node) journalID(t hostedType) string {
	journal := unwrap.Breakers(t.journal)
	if journal == nil {
		journal = n.backend.Store
	}
	if identified, ok := journal.(interface{ ID() string }); ok {
		return identified.ID()
	}
	return ""
}

func (t hostedType) joinSetting(id string) membership.Setting {
	return membership.Setting{Key: journalSetting + "." + t.kind, Value: id}
}

// reportJournal keeps nodes apart that give one type different journals. A node that reports no id fits every cluster.
// Call it before the type's sharding starts.
func (n *Node) reportJournal(t hostedType) error {
	n.hosted = append(n.hosted, t)
	id := n.journalID(t)
	if id == "" {
		return nil
	}
	// A joining node is compared with one member, which may not host the type. Sharding compares all hosts.
	if n.cluster.Config().Membership.Compatibility == membership.Enforce {
		journalid.Set(n.System(), t.kind, id)
	}
	if t.journal == nil {
		return nil // see reportMainJournal
	}
	n.cluster.AddSetting(t.joinSetting(id))
	declaration := cluster.Declaration{Kind: "entities", Name: t.kind} // release 0.5 compares only this declaration
	return declareShared(n.cluster, declaration, membership.Setting{Key: "Journal", Value: id})
}

// declareShared declares a setting on which nodes must agree, or only should if the cluster doesn't enforce compatibility.
func declareShared(cl *cluster.Cluster, d cluster.Declaration, s membership.Setting) error {
	if cl.Config().Membership.Compatibility == membership.Enforce {
		d.Must = []membership.Setting{s}
	} else {
		d.Should = []membership.Setting{s}
	}
	return cl.Declare(d)
}

// watchStores has the node's store and the journals of its types checked for dangerous settings, and
// adds their statistics to the metrics. A store that several types share is watched once.
func (n *Node) watchStores() error {
	var watched []persistence.Journal
	watch := func(name, kind string, journal persistence.Journal) (err error) {
		journal = unwrap.Breakers(journal)
		if journal == nil || reflect.ValueOf(journal).Comparable() && slices.Contains(watched, journal) {
			return nil
		}
		watched = append(watched, journal)
		if store, ok := journal.(storekit.StatsProvider); ok {
			err = storestats.Add(n.System(), kind, store)
		}
		if store, ok := journal.(persistence.Diagnoser); ok {
			err = errors.Join(err, diagnoses.Watch(n.life, n.System(), name, store, n.settings.Management.Accepted))
		}
		return err
	}
	err := watch("the node's store", "", n.backend.Store)
	for _, t := range n.hosted {
		err = errors.Join(err, watch(fmt.Sprintf("the journal of %q", t.kind), t.kind, t.journal))
	}
	return err
}

// maxJoinSettings is how many of the 128 settings of a join reportMainJournal fills. The rest is for the cluster and the application.
const maxJoinSettings = 112

// reportMainJournal adds the types in the node's store to the settings of the join, as far as setup has left room.
func (n *Node) reportMainJournal() {
	cfg := n.cluster.Config()
	inMain := slices.DeleteFunc(slices.Clone(n.hosted), func(t hostedType) bool { return t.journal != nil })
	room := maxJoinSettings - len(cfg.Membership.Settings) - (len(n.hosted) - len(inMain))
	bytesLeft := cmp.Or(cfg.Remote.FrameMax, math.MaxInt) / 4 // a join must fit into one frame, as it does by default
	for i, t := range inMain {
		s := t.joinSetting(n.journalID(t))
		bytesLeft -= len(s.Key) + len(s.Value)
		if s.Value != "" && i < room && bytesLeft >= 0 {
			n.cluster.AddSetting(s)
		}
	}
}

// journalToProject returns the journal for a projection of entities with the given journal of their own, or nil
// for the node's store.
func (n *Node) journalToProject(name string, own persistence.Journal) persistence.ReadJournal {
	own = unwrap.Breakers(own)
	readable, ok := own.(persistence.ReadJournal)
	switch {
	case isNil(own): // a node that doesn't host the entities needn't open it
		return nil
	case !ok: // it may wrap the node's store
		n.Log().Warn("the projection reads the node's store, because the journal of its entities isn't a persistence.ReadJournal; "+
			"if their events are elsewhere, set Journal in the projection's config, which is ProjectionConfig.Projection", "projection", name, "journal", fmt.Sprintf("%T", own))
		return nil
	case n.backend.Store == nil:
		return readable
	}
	return entityJournal{readable, n.backend.Store}
}

// entityJournal is the journal of a type of entities, together with the node's store. The progress of projections is
// stored beside the node's store, and may stem from it.
type entityJournal struct {
	persistence.ReadJournal
	node persistence.ReadJournal
}

// EntityAndNodeJournal is for package projection.
func (j entityJournal) EntityAndNodeJournal() (entities, node persistence.ReadJournal) {
	return j.ReadJournal, j.node
}
