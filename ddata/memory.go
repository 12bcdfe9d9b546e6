package ddata

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// Memory is an in-memory [Store] for tests. To simulate a restart, pass the same Memory to the new
// node. The zero Memory is ready for use. It must not be copied.
type Memory struct {
	mu      sync.Mutex
	records map[string]map[string]Record // stored records, by Config.Name and then by key
}

// Load implements [Store].
func (m *Memory) Load(ctx context.Context, data string) ([]Record, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []Record
	for _, key := range slices.Sorted(maps.Keys(m.records[data])) {
		all = append(all, m.records[data][key])
	}
	return all, nil
}

// Save implements [Store].
func (m *Memory) Save(ctx context.Context, data string, changes []Replacement) (others []Record, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	records := m.records[data]
	if records == nil {
		records = map[string]Record{}
		if m.records == nil {
			m.records = map[string]map[string]Record{}
		}
		m.records[data] = records
	}
	for _, c := range changes {
		was := records[c.Key]
		switch {
		case was.Revision != c.Was:
			others = append(others, Record{Key: c.Key, Revision: was.Revision, Value: was.Value})
		case c.Revision == 0:
			delete(records, c.Key)
		default:
			records[c.Key] = c.Record
		}
	}
	return others, nil
}
