package purge

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// MarkerPrefix and an id are the id of the head that marks an unfinished deletion.
	MarkerPrefix = "troupe.deletion/"
	// MarkersEnd sorts just after all markers.
	MarkersEnd = "troupe.deletion0"

	// searchedID has the Unix time of the last search of all heads as the count of its fence.
	searchedID = "troupe.searched"
	// A journal that was never searched is searched after one to two times firstSearchAfter, because its processes may all
	// be short-lived. That search is recorded as long ago, because a rolling update may still be under way.
	firstSearchAfter = 2 * time.Minute
	longAgo          = 1
	// A store considers a search after one to two times searchAfter. By then a rolling update has ended, and the
	// stores of a cluster rarely search together.
	searchAfter = time.Hour
	searchEvery = 30 * 24 * time.Hour
)

// Finder inspects the rows after an id, most at most, and returns the ids with an unfinished deletion.
// next is the last id that it has inspected, or empty if no rows follow.
type Finder func(ctx context.Context, after string, most int) (ids []string, next string, err error)

// Heads is the part of a store with which this package keeps its records.
type Heads interface {
	ReadHead(ctx context.Context, id string) (persistence.Head, error)
	Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error)
}

// SearchUnmarked finishes the deletions that releases up to 0.4 have left unfinished, in the background. find inspects
// heads. The first page is searched at once. The others are searched later, unless any store has done that recently.
func (p *Purger) SearchUnmarked(find Finder, heads Heads) {
	p.running.Go(func() {
		next := p.finishPage(p.ctx, find, "")
		if next == "" {
			return
		}
		// search inspects the other pages after a delay, if the Unix time of the last search is before due. It reports whether it has.
		search := func(delay time.Duration, due int64) bool {
			if !pause(p.ctx, delay+rand.N(delay)) {
				return false
			}
			last, err := heads.ReadHead(p.ctx, searchedID)
			return (err != nil || int64(last.Fence.Count) < due) && p.finishPages(p.ctx, find, next)
		}
		record := func(at int64) {
			_, _ = heads.Claim(p.ctx, searchedID, actor.Epoch{Count: uint64(at)}) // a failure costs another search
		}
		if search(firstSearchAfter, longAgo) {
			record(longAgo)
		}
		if search(searchAfter, time.Now().Add(-searchEvery).Unix()) {
			record(time.Now().Unix())
		}
	})
}

// finishPages finishes the deletions that find reports after an id. It reports whether it was done before ctx ended.
func (p *Purger) finishPages(ctx context.Context, find Finder, after string) bool {
	for {
		after = p.finishPage(ctx, find, after)
		if after == "" || !pause(ctx, sweepPause) {
			return ctx.Err() == nil
		}
	}
}

// finishPage finishes the deletions of one page. It returns where the next page begins; empty if none follows, or ctx has ended.
func (p *Purger) finishPage(ctx context.Context, find Finder, after string) (next string) {
	retry(ctx, func() error {
		ids, last, err := find(ctx, after, sweepHeads)
		for i := 0; err == nil && i < len(ids); i++ {
			err = p.finish(ctx, ids[i])
		}
		if err == nil {
			next = last
		}
		return err
	})
	return next
}
