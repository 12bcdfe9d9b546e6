package projection

import (
	"context"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
	"github.com/troupe-go/troupe/testkit"
)

// restoredJournal has lost one offset.
type restoredJournal struct {
	*persistence.Memory
	lost persistence.Offset
}

func (j restoredJournal) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	if after == j.lost {
		return func(yield func(persistence.Envelope, error) bool) {
			yield(persistence.Envelope{}, persistence.ErrOffsetAhead)
		}
	}
	return j.Memory.Events(ctx, f, after)
}

func TestATailServesNoOffsetThatTheJournalHasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, sys := t.Context(), testkit.New(t)
		journal := restoredJournal{persistence.NewMemory(), persistence.Offset{Commit: 2}}
		for _, id := range []string{"a", "b", "c"} {
			require.NoError(t, journal.Append(ctx, id, actor.Epoch{}, []persistence.Event{{Seq: 1, Name: "unit"}}))
		}
		id, _ := identify(ctx, journal)
		shared := &tail{journal: journal}
		shared.setSubscribers([]*subscriber{{}, {}})
		served := func(after uint64) int {
			e, ok := shared.serve(ctx, reader{sys: sys, journal: id, most: 10, from: cursor{offset: persistence.Offset{Commit: after}}})
			if !ok {
				return -1
			}
			return len(e.events)
		}
		require.Equal(t, []int{3, 2, -1, 0}, []int{served(0), served(1), served(2), served(3)})
	})
}

func TestOnlyAShortHoldIsReportedToAllMembers(t *testing.T) {
	start := time.Unix(1000, 0)
	served := func(f persistence.Filter, heldFor time.Duration) bool {
		shared := &tail{pages: []page{{Result: scan.Result{Held: start}, heldSince: start, at: start.Add(heldFor)}}}
		_, ok := shared.excerpt(reader{cfg: Config{Filter: f}})
		return ok
	}
	require.True(t, served(persistence.Filter{Kind: "pen"}, 0))
	require.False(t, served(persistence.Filter{Kind: "pen"}, maxSharedHold))
	require.True(t, served(persistence.Filter{}, maxSharedHold), "the subscriber selects all that the tail does")
}

func TestATailIsBounded(t *testing.T) {
	now := time.Unix(1000, 0)
	kept := func(count int, p page) int {
		shared := &tail{}
		for range count {
			shared.pages = append(shared.pages, p)
		}
		shared.trim(now)
		return len(shared.pages)
	}
	require.Equal(t, tailPages, kept(2*tailPages, page{at: now}))
	require.Equal(t, 4, kept(9, page{at: now, events: make([]persistence.Envelope, tailEvents/4)}))
	require.Equal(t, 2, kept(9, page{at: now, bytes: tailBytes / 2}))
	require.Equal(t, 1, kept(9, page{at: now, bytes: 2 * tailBytes}))
	require.Zero(t, kept(9, page{at: now.Add(-2 * tailAge)}))
}

func TestTheCoverSelectsWhatAnyMemberSelects(t *testing.T) {
	cover := func(a, b persistence.Filter) persistence.Filter {
		return coverOf([]*subscriber{{filter: a}, {filter: b}})
	}
	pens := persistence.Filter{Kind: "pen"}
	require.Equal(t, pens.Part(0, 2), cover(pens.Part(1, 4), pens.Part(0, 4)))
	require.Equal(t, pens, cover(pens.Part(3, 4), pens.Part(0, 4)))
	require.Equal(t, pens, cover(persistence.Filter{Kind: "pen", Tag: "red", ID: "pen/1"}, pens))
	require.Zero(t, cover(pens, persistence.Filter{Kind: "ink"}))
}
