package persistence

import (
	"context"
	"fmt"
	"slices"
)

// ReadHead implements [Repairer].
func (m *Memory) ReadHead(ctx context.Context, id string) (Head, error) {
	if err := ready(ctx, id); err != nil {
		return Head{}, fmt.Errorf("read head: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if entry := m.ids[id]; entry != nil {
		return entry.head, nil
	}
	return Head{}, nil
}

// SetHead implements [Repairer].
func (m *Memory) SetHead(ctx context.Context, id string, h Head) error {
	if err := ready(ctx, id); err != nil {
		return fmt.Errorf("set head: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.entry(id)
	if err := h.CheckStored(id, entry.count(h)); err != nil {
		return fmt.Errorf("set head: %w", err)
	}
	outside := func(seq uint64) bool { return seq <= h.DeletedTo || seq > h.Highest }
	var places []uint64
	for i, e := range entry.events {
		if !outside(e.Seq) {
			places = append(places, entry.places[i])
		}
	}
	entry.events = slices.DeleteFunc(slices.Clone(entry.events), func(e Event) bool { return outside(e.Seq) })
	entry.snapshots = slices.DeleteFunc(slices.Clone(entry.snapshots), func(s Snapshot) bool { return s.Seq > h.Highest })
	entry.places = places
	m.setHead(id, entry, h)
	return nil
}

// count returns the number of stored events whose sequence numbers are above h.DeletedTo and at
// most h.Highest.
func (e *memoryID) count(h Head) (n uint64) {
	for _, event := range e.events {
		if event.Seq > h.DeletedTo && event.Seq <= h.Highest {
			n++
		}
	}
	return n
}
