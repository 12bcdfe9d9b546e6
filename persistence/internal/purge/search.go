package purge

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// MarkerPrefix, followed by a persistence id, is the id of the special head that marks an
	// unfinished deletion of that id's events.
	MarkerPrefix = "troupe.deletion/"
	// MarkersEnd is the exclusive upper bound of the ids that begin with [MarkerPrefix].
	MarkersEnd = "troupe.deletion0"

	// searchedID is the id of a special head whose Fence.Count holds the Unix time at which all
	// heads were last searched for unfinished deletions.
	searchedID = "troupe.searched"
	// firstSearchAfter, randomised up to double, is the delay before a journal's first full search
	// for unfinished deletions. It is short because the journal's processes may all be short-lived.
	// That search is recorded with the time longAgo so that it is repeated, because older releases
	// may still be running.
	firstSearchAfter = 2 * time.Minute
	longAgo          = 1
	// searchAfter, randomised up to double, is the delay before a store searches all heads for
	// unfinished deletions, unless that was done within searchEvery. By then a rolling update has
	// finished, and the randomisation keeps nodes from searching at the same time.
	searchAfter = time.Hour
	searchEvery = 30 * 24 * time.Hour
)

// Finder inspects one page of rows whose ids are greater than after, and returns the ids that have
// an unfinished deletion. most is the page size. next is the last id inspected, or empty if no rows
// follow.
type Finder func(ctx context.Context, after string, most int) (ids []string, next string, err error)

// Heads holds the store methods with which this package reads and writes its own records, which are
// stored as heads.
type Heads interface {
	ReadHead(ctx context.Context, id string) (persistence.Head, error)
	Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error)
}

// SearchUnmarked completes, in the background, the deletions of events that Troupe 0.4 and earlier
// left unfinished. Those releases didn't mark a deletion as unfinished, so find has to inspect
// every head. The first page of heads is searched at once. The rest is searched later, unless some
// process has done so recently.
func (p *Purger) SearchUnmarked(find Finder, heads Heads) {
	p.running.Go(func() {
		next := p.finishPage(p.ctx, find, "")
		if next == "" {
			return
		}
		// search waits, and then inspects the remaining pages if the last search was before the
		// Unix time due. It reports whether it completed a search.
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

// finishPages completes all deletions that find reports for ids greater than after. It returns
// false if ctx is done.
func (p *Purger) finishPages(ctx context.Context, find Finder, after string) bool {
	for {
		after = p.finishPage(ctx, find, after)
		if after == "" || !pause(ctx, sweepPause) {
			return ctx.Err() == nil
		}
	}
}

// finishPage completes the unfinished deletions in the page of ids that follows after, retrying on
// errors. It returns the last id inspected, or "" if no page follows or ctx is done.
func (p *Purger) finishPage(ctx context.Context, find Finder, after string) (next string) {
	retry(ctx, func() error {
		ids, last, err := find(ctx, after, sweepHeads)
		for i := 0; err == nil && i < len(ids); i++ {
			err = p.finish(ctx, ids[i], 0)
		}
		if err == nil {
			next = last
		}
		return err
	})
	return next
}
