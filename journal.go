package troupe

import (
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/persistence"
)

// withoutBreakers returns the journal that was given to [persistence.WithBreaker], whose result hides all methods except
// those of a Journal. A breaker changes neither the events nor where they are stored.
func withoutBreakers(journal persistence.Journal) persistence.Journal {
	if guarded, ok := journal.(interface{ JournalBehindBreaker() persistence.Journal }); ok {
		return withoutBreakers(guarded.JournalBehindBreaker())
	}
	return journal
}

// reportJournal keeps nodes apart that give one type of entities different journals of its own. Only a durable
// store has an identity to report, and a node that reports none fits every cluster.
func (n *Node) reportJournal(kind string, own persistence.Journal) error {
	store, durable := withoutBreakers(own).(persistence.DurableStore)
	if !durable {
		return nil
	}
	n.cluster.AddSetting(membership.Setting{Key: journalSetting + "." + kind, Value: store.ID()})
	// A joining node is compared with one member, which may not host the type. Declarations reach all members.
	declaration := cluster.Declaration{Kind: "entities", Name: kind}
	settings := []membership.Setting{{Key: "Journal", Value: store.ID()}}
	if n.cluster.Config().Membership.Compatibility == membership.Enforce {
		declaration.Must = settings
	} else {
		declaration.Should = settings
	}
	return n.cluster.Declare(declaration)
}

// journalToProject returns the journal for a projection of entities with the given journal of their own, or nil
// for the node's store.
func (n *Node) journalToProject(name string, own persistence.Journal) persistence.ReadJournal {
	own = withoutBreakers(own)
	readable, ok := own.(persistence.ReadJournal)
	switch v := reflect.ValueOf(own); {
	case own == nil || v.Kind() == reflect.Pointer && v.IsNil(): // a node that doesn't host the entities needn't open it
		return nil
	case !ok: // it may wrap the node's store
		n.Log().Warn("the projection reads the node's store, because the journal of its entities isn't a persistence.ReadJournal; "+
			"if their events are elsewhere, set Journal in the projection's config", "projection", name, "journal", fmt.Sprintf("%T", own))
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
