package core

import "time"

// Nodes that share a store can replace a record only if they know its revision. The node that wrote
// last learns the new revision first, so on a busy key it would win every race and starve the other
// nodes. Two rules prevent that. A node pauses after a streak of consecutive writes. And a node
// that loses a race counts its change as stored if the winner's record contains that change.

// A node pauses its writes to the store after a streak of at least streakWrites writes that has
// lasted at least streakTime. The pause is pauseWrites times as long as the last write, up to
// pauseMax, because another node needs one write to learn the current revision and a second write
// to use it.
const (
	streakWrites = 16
	streakTime   = 200 * time.Millisecond
	pauseWrites  = 2
	pauseMax     = time.Second
)

// writeStreak tracks a sequence of successful writes to the store that left no gap in which another
// node could write.
type writeStreak struct {
	writes int
	// first is the time at which the current series of back-to-back writes to the store began.
	first        time.Time
	began, ended time.Time // start and end of the latest write to the store
	resume       time.Time // when this node may write to the store again
}

func (t *writeStreak) beginWrite(now time.Time) {
	if t.writes == 0 || now.Sub(t.ended) >= pauseWrites*t.ended.Sub(t.began) {
		t.writes, t.first = 0, now
	}
	t.began = now
}

// endWrite records a finished write to the store. After a long series of back-to-back writes, it
// starts a pause, so that other nodes that share the store can write. lost is true if every key in
// the batch conflicted with another node's write, which ends the series.
func (t *writeStreak) endWrite(now time.Time, lost bool) {
	t.ended, t.writes = now, t.writes+1
	switch {
	case lost:
		t.writes = 0
	case t.writes >= streakWrites && now.Sub(t.first) >= streakTime:
		t.writes, t.resume = 0, now.Add(min(pauseWrites*now.Sub(t.began), pauseMax))
	}
}

// SavePause returns how much longer [Core.Save] pauses so that other nodes can write to a shared
// store. It is 0 or negative if there is no pause.
func (c *Core) SavePause(now time.Time) time.Duration { return c.store.resume.Sub(now) }

// noteContained handles a write w that failed because another writer has changed the stored record.
// The parameter there is the item that the store holds. If it already contains all changes of w,
// noteContained marks the version that w tried to write as stored.
func (c *Core) noteContained(w writing, there Item) {
	was := c.store.records[w.key]
	if w.item.Value == nil || there.Value == nil || was.version >= w.version {
		return
	}
	theirs := entry{Item: there}
	if changed, err := theirs.merge(w.item, &c.retired); err == nil && !changed {
		was.version = w.version
		c.store.records[w.key] = was
	}
}
