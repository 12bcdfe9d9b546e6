package reminder

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/persistence"
)

// Memory is an in-memory [Store] for tests. Several nodes in one process can share it. The zero
// Memory is ready for use. It must not be copied.
type Memory struct {
	mu    sync.Mutex
	kinds map[string]*schedule
}

type schedule struct {
	byName map[string]map[string]*Record // records, keyed by entity id and then by reminder name
	// byTime holds the records in order of their next delivery. It is split into non-empty blocks,
	// so that an insertion or removal moves few records.
	byTime [][]*Record
}

// earlier compares two reminders by the time of their next delivery, and then by key.
func earlier(a, b *Record) int {
	return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Name, b.Name))
}

// maxBlock is the maximum number of records in one block of schedule.byTime.
const maxBlock = 256

// find returns the position in s.byTime at which r is stored or would be inserted. The schedule
// must not be empty.
func (s *schedule) find(r *Record) (block, at int) {
	block, _ = slices.BinarySearchFunc(s.byTime[:len(s.byTime)-1], r, func(b []*Record, r *Record) int { return earlier(b[len(b)-1], r) })
	at, _ = slices.BinarySearchFunc(s.byTime[block], r, earlier)
	return block, at
}

// all yields the records in the order of their next deliveries.
func (s *schedule) all(yield func(*Record) bool) {
	for _, block := range s.byTime {
		for _, r := range block {
			if !yield(r) {
				return
			}
		}
	}
}

func (s *schedule) set(r Record) {
	s.remove(r.Key)
	if s.byName[r.Entity] == nil {
		s.byName[r.Entity] = map[string]*Record{}
	}
	s.byName[r.Entity][r.Name] = &r
	if len(s.byTime) == 0 {
		s.byTime = [][]*Record{{&r}}
		return
	}
	block, at := s.find(&r)
	b := slices.Insert(s.byTime[block], at, &r)
	s.byTime[block] = b
	if len(b) > maxBlock {
		s.byTime = slices.Replace(s.byTime, block, block+1, slices.Clone(b[:maxBlock/2]), slices.Clone(b[maxBlock/2:]))
	}
}

func (s *schedule) remove(key Key) bool {
	r := s.byName[key.Entity][key.Name]
	if r == nil {
		return false
	}
	block, at := s.find(r)
	s.byTime[block] = slices.Delete(s.byTime[block], at, at+1)
	if len(s.byTime[block]) == 0 {
		s.byTime = slices.Delete(s.byTime, block, block+1)
	}
	delete(s.byName[key.Entity], key.Name)
	if len(s.byName[key.Entity]) == 0 {
		delete(s.byName, key.Entity)
	}
	return true
}

// use calls f with the reminders of kind while holding mu. If ctx is done, it returns ctx's error
// instead.
func (m *Memory) use(ctx context.Context, kind string, f func(s *schedule)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.kinds[kind]
	if s == nil {
		s = &schedule{byName: map[string]map[string]*Record{}}
		if m.kinds == nil {
			m.kinds = map[string]*schedule{}
		}
		m.kinds[kind] = s
	}
	f(s)
	return nil
}

// Set implements [Store].
func (m *Memory) Set(ctx context.Context, kind string, r Record) error {
	return m.use(ctx, kind, func(s *schedule) { s.set(r) })
}

// Cancel implements [Store].
func (m *Memory) Cancel(ctx context.Context, kind string, key Key) (found bool, err error) {
	err = m.use(ctx, kind, func(s *schedule) { found = s.remove(key) })
	return found, err
}

// List implements [Store].
func (m *Memory) List(ctx context.Context, kind, entity string) (found []Record, err error) {
	err = m.use(ctx, kind, func(s *schedule) {
		for _, r := range s.byName[entity] { //det:ok sorted below
			found = append(found, *r)
		}
	})
	slices.SortFunc(found, func(a, b Record) int { return cmp.Compare(a.Name, b.Name) })
	return found, err
}

// Next implements [Store].
func (m *Memory) Next(ctx context.Context, kind string, in Slices, most int) (found []Record, err error) {
	err = m.use(ctx, kind, func(s *schedule) {
		for r := range s.all {
			if len(found) == most {
				return
			}
			if slice := persistence.SliceOf(r.Entity); slice >= in.From && slice <= in.To {
				found = append(found, *r)
			}
		}
	})
	return found, err
}

// Update implements [Store].
func (m *Memory) Update(ctx context.Context, kind string, changes []Change) error {
	return m.use(ctx, kind, func(s *schedule) {
		for _, c := range changes {
			r := s.byName[c.Entity][c.Name]
			switch {
			case r == nil || r.Revision != c.Revision || !r.Due.Equal(c.Due):
			case c.Next == Occurrence{}:
				s.remove(c.Key)
			default:
				next := *r
				next.Occurrence = c.Next
				s.set(next)
			}
		}
	})
}
