package simtest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Writes is a [Checker] for the journal. For each persistence id, it verifies that:
//
//   - sequence numbers have no gaps or duplicates, and epochs never decrease
//   - only one process writes under each epoch, so there is at most one effective writer
//   - no write of a running process fails with a sequence number conflict, because fencing should
//     have refused it first
//   - a recovery finds all events that were acknowledged before it
//
// The checker observes all appends automatically. Report acknowledgements with Acked, and
// recoveries with Recovered.
type Writes struct {
	w     *World
	ids   map[string]*written
	err   error
	total int
}

type written struct {
	highest uint64
	epoch   actor.Epoch
	writer  uint64
	acked   uint64 // the highest acknowledged sequence number
	// claimed maps a process's UID to the highest sequence number that had been acknowledged when
	// that process last claimed the persistence id.
	claimed map[uint64]uint64
}

// NewWrites returns a checker and adds it to the world.
func NewWrites(w *World) *Writes {
	c := &Writes{w: w, ids: map[string]*written{}}
	w.OnAppend(c.appended)
	w.disk.clashes = append(w.disk.clashes, c.clashed)
	w.Watch(c)
	return c
}

// Name implements Checker.
func (c *Writes) Name() string { return "one writer, no lost events" }

// Check implements Checker.
func (c *Writes) Check(*World) error { return c.err }

// Total returns the number of stored events.
func (c *Writes) Total() int { return c.total }

func (c *Writes) id(id string) *written {
	s := c.ids[id]
	if s == nil {
		s = &written{claimed: map[uint64]uint64{}}
		c.ids[id] = s
	}
	return s
}

func (c *Writes) broken(id, format string, args ...any) {
	if c.err == nil {
		c.err = violation([]string{id, id[strings.LastIndexByte(id, '/')+1:]}, format, args...)
	}
}

func (c *Writes) appended(a Appended) {
	s := c.id(a.ID)
	switch {
	case a.Epoch.Older(s.epoch):
		c.broken(a.ID, "%v wrote to %s under epoch %v after %v had been there", a.Node, a.ID, a.Epoch, s.epoch)
	case a.Epoch == s.epoch && s.writer != 0 && s.writer != a.UID && !a.Epoch.IsZero():
		c.broken(a.ID, "processes %#x and %#x (%v) both wrote to %s under epoch %v", s.writer, a.UID, a.Node, a.ID, a.Epoch)
	}
	for _, e := range a.Events {
		if e.Seq != s.highest+1 {
			c.broken(a.ID, "%v stored event %d of %s after event %d", a.Node, e.Seq, a.ID, s.highest)
		}
		s.highest = e.Seq
		c.total++
	}
	s.epoch, s.writer = a.Epoch, a.UID
	if len(a.Events) == 0 {
		s.claimed[a.UID] = s.acked
	}
}

// clashed records a violation for an append whose epoch was accepted but whose sequence numbers
// conflicted. That means that two owners share an epoch, or that an owner wrote without recovering
// first. Appends without an epoch are exempt.
func (c *Writes) clashed(a Appended) {
	if !a.Epoch.IsZero() {
		c.broken(a.ID, "the append of %v to %s under epoch %v conflicts with what is stored up to event %d", a.Node, a.ID, a.Epoch, c.id(a.ID).highest)
	}
}

// Acked records that the events of id up to seq were acknowledged. The seed fails if they aren't
// stored.
func (c *Writes) Acked(id string, seq uint64) {
	s := c.id(id)
	if seq > s.highest {
		c.broken(id, "event %d of %s was acknowledged, stored are %d", seq, id, s.highest)
	}
	s.acked = max(s.acked, seq)
}

// Recovered records that the current process of n has recovered id from the events up to seq. The
// seed fails if the recovery missed an event that was acknowledged before the process claimed id.
// It may miss later events of other writers, because its own writes are then refused.
func (c *Writes) Recovered(n *Node, id string, seq uint64) {
	if acked := c.id(id).claimed[n.UID()]; seq < acked {
		c.broken(id, "%v recovered %s up to event %d, event %d was acknowledged before", n, id, seq, acked)
	}
}

// CheckEnd implements [EndChecker]. It reads the whole journal, and returns an error if the events
// of an id end before the last acknowledged one.
func (c *Writes) CheckEnd(w *World) error {
	for _, id := range slices.Sorted(maps.Keys(c.ids)) {
		s := c.ids[id]
		var n uint64
		for e, err := range w.Stored().Replay(context.Background(), id, 1, persistence.SeqMax) {
			if err != nil {
				return err
			}
			n = e.Seq
		}
		if n < s.acked {
			return fmt.Errorf("%s ends with event %d, event %d was acknowledged", id, n, s.acked)
		}
	}
	return nil
}
