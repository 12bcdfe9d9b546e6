package records

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

const (
	profileType = "profile"
	// heldTag is selected by a projection that deletions wait for, and waivedTag by one with MayMissDeleted.
	heldTag, waivedTag = "signup", "newsletter"
	// laterStates is enough states to make a durable state delete its first one.
	laterStates = 20
)

// profiles is a running service with durable states.
type profiles struct {
	t     *testing.T
	ctx   context.Context
	store persistence.Store
	all   *troupe.Entities[add]
}

// withProfiles runs the service during use. Only the writer declares the projections, so a check can learn
// their tags only from the journal. They never run, because no node has their role.
func withProfiles(t *testing.T, db Database, declaresProjections bool, use func(profiles)) {
	t.Helper()
	p := profiles{t: t}
	require.NoError(t, db.run(t, func(n *troupe.Node) (err error) {
		if p.all, err = startCounters(n, profileType); err != nil || !declaresProjections {
			return err
		}
		return errors.Join(declareProjection(n, p.all, heldTag), declareProjection(n, p.all, waivedTag))
	}, func(ctx context.Context, store persistence.Store) error {
		p.ctx, p.store = ctx, store
		use(p)
		return nil
	}))
}

func declareProjection(n *troupe.Node, of *troupe.Entities[add], tag string) error {
	cfg := troupe.ProjectionConfig{Role: "reports", MayMissDeleted: tag == waivedTag}
	cfg.Projection.Filter.Tag = tag
	_, err := troupe.Projection(n, tag, of, func(context.Context, []projection.Event) error { return nil }, cfg)
	return err
}

func (p profiles) send(id string, c add) { ask(p.ctx, p.t, p.all.Ref(id), c) }

// events returns the remaining events of a profile, up to the sequence number to.
func (p profiles) events(id string, to uint64) (all []persistence.Event) {
	for e, err := range p.store.Replay(p.ctx, profileType+"/"+id, 1, to) {
		require.NoError(p.t, err)
		all = append(all, e)
	}
	return all
}

func (p profiles) awaitFirstStateDeleted(id string) {
	p.t.Helper()
	await(p.t, "the first state of "+id+" is still stored", func() bool { return len(p.events(id, 1)) == 0 })
}

// outliveTag stores a state with waivedTag, and then others, until no remaining event has that tag.
func (p profiles) outliveTag(id string) {
	p.send(id, add{Amount: 1, Tags: []string{waivedTag}})
	for range laterStates {
		p.send(id, add{Amount: 1})
	}
	p.awaitFirstStateDeleted(id)
}

// requireErasureTagged erases a profile, and requires that the deletion has waivedTag.
func (p profiles) requireErasureTagged(id string) {
	p.t.Helper()
	p.send(id, add{Erases: true})
	var tags []string
	for _, e := range p.events(id, persistence.SeqMax) {
		if e.Name == persistence.DeletedName {
			tags = append(tags, e.Tags...)
		}
	}
	require.Equal(p.t, []string{waivedTag}, tags)
}

func writeTags(t *testing.T, db Database) {
	withProfiles(t, db, true, func(p profiles) {
		p.outliveTag("ada")
		await(t, "the projections aren't recorded", func() bool {
			highest, err := p.store.HighestSeq(p.ctx, "troupe.holds/"+serviceName)
			require.NoError(t, err)
			return highest > 0
		})
	})
}

func checkDeletedTags(t *testing.T, db Database) {
	withProfiles(t, db, false, func(p profiles) { p.requireErasureTagged("ada") })
}

func checkHoldTag(t *testing.T, db Database) {
	withProfiles(t, db, false, func(p profiles) {
		p.send("held", add{Amount: 1, Tags: []string{heldTag}})
		p.send("held", add{Erases: true})
		p.send("free", add{Amount: 1})
		p.send("free", add{Erases: true})
		p.awaitFirstStateDeleted("free")
		require.Len(t, p.events("held", 1), 1, "the erasure waits for the projection")
	})
}

func checkWaivedTag(t *testing.T, db Database) {
	withProfiles(t, db, false, func(p profiles) {
		p.outliveTag("bert")
		p.requireErasureTagged("bert")
	})
}
