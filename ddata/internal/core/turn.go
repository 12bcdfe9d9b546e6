package core

import "time"

// Nodes that share a store replace a record only if they know its revision. The node that wrote last knows the revision
// first, so on a busy key it would win every race. Therefore a node pauses after a turn of writes, and a node that
// has lost a race counts its change as stored if the winner's record contains the change.

// A turn ends when it has reached both limits. The pause lasts pauseWrites times as long as a write: another node
// needs one write to learn the revision, and one to use it.
const (
	turnWrites  = 16
	turnTime    = 200 * time.Millisecond
	pauseWrites = 2
	pauseMax    = time.Second
)

// turn is a sequence of successful writes without a gap in which another node could write.
type turn struct {
	writes       int
	first        time.Time // the start of the turn
	began, ended time.Time // of the last write
	resume       time.Time // the end of the pause
}

func (t *turn) beginWrite(now time.Time) {
	if t.writes == 0 || now.Sub(t.ended) >= pauseWrites*t.ended.Sub(t.began) {
		t.writes, t.first = 0, now
	}
	t.began = now
}

// endWrite notes the result of a write. lost says that other nodes were faster with all its keys.
func (t *turn) endWrite(now time.Time, lost bool) {
	t.ended, t.writes = now, t.writes+1
	switch {
	case lost:
		t.writes = 0
	case t.writes >= turnWrites && now.Sub(t.first) >= turnTime:
		t.writes, t.resume = 0, now.Add(min(pauseWrites*now.Sub(t.began), pauseMax))
	}
}

// SavePause returns how long [Core.Save] leaves the store to other nodes. It is 0 or less if there is no pause.
func (c *Core) SavePause(now time.Time) time.Duration { return c.store.resume.Sub(now) }

// noteContained counts the version of a lost write as stored, if the record that was merged in its place contains that version.
func (c *Core) noteContained(w writing, there Record) {
	was := c.store.records[w.key]
	if _, set := setOf(w.key); set || w.value == nil || there.Revision == 0 || was.revision != there.Revision || was.version >= w.version {
		return
	}
	mine, theirs := readItem(readRecord(Record{Value: w.value})), entry{Item: readItem(readRecord(there))}
	if mine.Value == nil || theirs.Value == nil {
		return
	}
	if changed, err := theirs.merge(mine, &c.retired); err == nil && !changed {
		was.version = w.version
		c.store.records[w.key] = was
	}
}
