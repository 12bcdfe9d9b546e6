package projection

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/persistence"
)

// twoJournals is implemented by the Config.Journal that package troupe passes when an entity type
// uses a journal other than the node's default store. The projection reads the entities' journal,
// but stores its progress in the same place as the projections of the default store.
//
// Up to release 0.4, such a projection read the default store, so its stored offset may refer to
// that store.
type twoJournals interface {
	EntityAndNodeJournal() (entities, node persistence.ReadJournal)
}

// nodeJournal identifies the journal of the node's default store. It is set only if the projection
// reads a different journal; see [twoJournals].
type nodeJournal struct{ id, schema string }

// has reports whether progress with the source s was recorded while reading the node's default
// store.
func (n nodeJournal) has(s source) bool { return n.id != "" && s.Journal == n.id }

// nodeProgress is the error of a claim that finds progress recorded for the node's default store,
// although the projection reads a separate journal.
type nodeProgress struct{ record }

func (nodeProgress) Error() string { return "the progress belongs to the node's store" }

// errSameJournal reports that the entities' journal is only a wrapper around the node's default
// store. The projection then reads that store directly.
var errSameJournal = errors.New("the journal of the entities is the node's store")

// claimBeside takes ownership of a projection's stored progress, for entities that have a journal
// of their own. The parameter node is the node's default journal.
//
// The projection may have read the default journal in the past, which leaves an offset that is
// meaningless in the entities' journal. If claimBeside finds such an offset, it looks for events of
// these entities in the default journal. If there are none, the projection can't have handled any,
// so claimBeside resets the progress. If there are some, it fails.
func (c *call) claimBeside(ctx context.Context, cfg Config, node persistence.ReadJournal) (Progress, error) {
	c.node.id, c.node.schema = identify(ctx, node)
	if c.node.has(c.source) {
		return Progress{}, errSameJournal
	}
	progress, err := cfg.Target.Claim(ctx, cfg.Name, cfg.Epoch)
	found, ok := errors.AsType[nodeProgress](err)
	if !ok {
		return progress, err
	}
	id, err := anyID(ctx, node, cfg.Filter.Kind)
	switch {
	case err != nil:
		return Progress{}, err
	case id == "":
		return c.startOver(ctx, cfg, found.progress)
	case c.source.Journal == "": // a wrapper may hide the identity
		same, err := sameStart(ctx, cfg.Journal, node, id)
		if err != nil {
			return Progress{}, err
		}
		if same {
			return Progress{}, errSameJournal
		}
	}
	return Progress{}, found.refuse(haltSource, "its progress belongs to the node's store, which has events of its entities, such as %q, but the entities have "+
		"a journal of their own. Empty the target and rewind the projection; or, to go on reading the node's store, set Journal in the projection's config, "+
		"which is ProjectionConfig.Projection", id)
}

// startOver resets the stored offset to that of a new projection, and keeps the paused flag. It
// fails if the stored progress is no longer from.
func (c *call) startOver(ctx context.Context, cfg Config, from Progress) (Progress, error) {
	c.accept = true
	defer func() { c.accept = false }()
	if _, err := cfg.Target.Claim(ctx, cfg.Name, cfg.Epoch); err != nil {
		return Progress{}, err
	}
	to := Progress{Paused: from.Paused}
	return to, cfg.Target.Save(ctx, cfg.Name, cfg.Epoch, from, to)
}

// anyID returns any persistence id of the given kind that has stored an event in j, or "" if there
// is none.
func anyID(ctx context.Context, j persistence.ReadJournal, kind string) (string, error) {
	r, ok := j.(persistence.IDReader)
	if !ok {
		e, err := firstEvent(ctx, j, persistence.Filter{Kind: kind})
		return e.PersistenceID, err
	}
	ids, err := r.IDs(ctx, kind+"/", "", 1)
	if len(ids) == 0 {
		return "", err
	}
	return ids[0], err
}

// sameStart reports whether two journals have the first event of an id at the same offset.
func sameStart(ctx context.Context, a, b persistence.ReadJournal, id string) (bool, error) {
	inA, errA := firstEvent(ctx, a, persistence.Filter{ID: id})
	inB, errB := firstEvent(ctx, b, persistence.Filter{ID: id})
	return inA.Offset == inB.Offset, errors.Join(errA, errB)
}

// firstEvent returns the first event in j that f selects, or the zero Envelope if there is none.
func firstEvent(ctx context.Context, j persistence.ReadJournal, f persistence.Filter) (persistence.Envelope, error) {
	for e, err := range j.Events(ctx, f, persistence.Offset{}) {
		return e, err
	}
	return persistence.Envelope{}, nil
}
