package projection

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/persistence"
)

// twoJournals is the Config.Journal that package troupe passes for entities with a journal of their own. The projection
// reads the entities' journal, and keeps its progress where the projections of the node's store keep theirs.
//
// Up to release 0.4, such a projection read the node's store, so its stored progress may belong to that store.
type twoJournals interface {
	EntityAndNodeJournal() (entities, node persistence.ReadJournal)
}

// nodeJournal identifies the node's store. It is zero without twoJournals.
type nodeJournal struct{ id, schema string }

// has reports whether progress belongs to the node's store.
func (n nodeJournal) has(s source) bool { return n.id != "" && s.Journal == n.id }

// nodeProgress is the error of a claim that has found progress of the node's store.
type nodeProgress struct{ record }

func (nodeProgress) Error() string { return "the progress belongs to the node's store" }

// errSameJournal makes a projection read the node's store, which the entities' journal only wraps.
var errSameJournal = errors.New("the journal of the entities is the node's store")

// claimBeside claims the progress of a projection with twoJournals. Progress of the node's store is replaced
// by that of a new projection, if that store never had an event of the entities: then no event was handled.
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

// startOver replaces progress with that of a new projection. It fails if another instance has changed the progress.
func (c *call) startOver(ctx context.Context, cfg Config, from Progress) (Progress, error) {
	c.accept = true
	defer func() { c.accept = false }()
	if _, err := cfg.Target.Claim(ctx, cfg.Name, cfg.Epoch); err != nil {
		return Progress{}, err
	}
	to := Progress{Paused: from.Paused}
	return to, cfg.Target.Save(ctx, cfg.Name, cfg.Epoch, from, to)
}

// anyID returns a persistence id of a kind that has had an event, or "".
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

// firstEvent returns the zero Envelope if the filter selects no event.
func firstEvent(ctx context.Context, j persistence.ReadJournal, f persistence.Filter) (persistence.Envelope, error) {
	for e, err := range j.Events(ctx, f, persistence.Offset{}) {
		return e, err
	}
	return persistence.Envelope{}, nil
}
