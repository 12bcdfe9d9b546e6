package passivation

import "container/list"

// MRU stops the most recently used entity when a new entity has to start. It suits workloads that
// cycle through more entities than may run, and hardly any others. The zero value is ready to use.
type MRU struct{}

// New implements [Strategy].
func (MRU) New(limit int) Policy {
	return &mru{order: list.New(), at: map[string]*list.Element{}, limit: limit}
}

type mru struct {
	order *list.List // entity ids, the most recently used first
	at    map[string]*list.Element
	limit int
}

func (m *mru) Touch(id string) (stop string) {
	if e := m.at[id]; e != nil {
		m.order.MoveToFront(e)
		return ""
	}
	if len(m.at) >= m.limit {
		stop = m.evict()
	}
	m.at[id] = m.order.PushFront(id)
	return stop
}

func (m *mru) evict() string {
	id := m.order.Front().Value.(string)
	m.Remove(id)
	return id
}

func (m *mru) Remove(id string) {
	if e := m.at[id]; e != nil {
		m.order.Remove(e)
		delete(m.at, id)
	}
}

func (m *mru) Resize(limit int) []string {
	m.limit = limit
	return shrink(m.order.Len, limit, m.evict)
}

// LFU stops the entity that has had the fewest messages; in case of a tie, the entity
// idle longest. New entities start with the message count of the last
// stopped entity, so formerly popular entities are eventually stopped. The zero
// value is ready to use.
type LFU struct {
	// Ageless makes new entities start with a count of zero. It suits only loads that
	// never change.
	Ageless bool
}

// New implements [Strategy].
func (s LFU) New(limit int) Policy {
	return &lfu{counts: list.New(), at: map[string]*counted{}, limit: limit, ageless: s.Ageless}
}

// lfu has a list of counts, smallest first. Each count has a list of the entities with
// that count, least recently used first.
type lfu struct {
	counts  *list.List
	at      map[string]*counted
	limit   int
	ageless bool
	age     int
}

type counted struct {
	count *list.Element // the entity's bucket in lfu.counts; its Value is a *sameCount
	place *list.Element // the entity's element in its bucket's list of ids
}

type sameCount struct {
	n   int
	ids *list.List
}

func (l *lfu) len() int { return len(l.at) }

func (l *lfu) Touch(id string) (stop string) {
	if c := l.at[id]; c != nil {
		l.put(id, c.count.Value.(*sameCount).n+1, c.count)
		l.drop(c)
		return ""
	}
	if len(l.at) >= l.limit {
		stop = l.evict()
	}
	l.put(id, l.age+1, nil)
	return stop
}

// put adds id to the bucket for the count n, and creates the bucket if necessary. The search starts
// after the element behind, or at the front if behind is nil.
func (l *lfu) put(id string, n int, behind *list.Element) {
	next := l.counts.Front()
	if behind != nil {
		next = behind.Next()
	}
	for next != nil && next.Value.(*sameCount).n < n {
		next = next.Next()
	}
	at := next
	if at == nil || at.Value.(*sameCount).n != n {
		same := &sameCount{n: n, ids: list.New()}
		if next == nil {
			at = l.counts.PushBack(same)
		} else {
			at = l.counts.InsertBefore(same, next)
		}
	}
	l.at[id] = &counted{count: at, place: at.Value.(*sameCount).ids.PushBack(id)}
}

func (l *lfu) drop(c *counted) {
	same := c.count.Value.(*sameCount)
	same.ids.Remove(c.place)
	if same.ids.Len() == 0 {
		l.counts.Remove(c.count)
	}
}

func (l *lfu) evict() string {
	same := l.counts.Front().Value.(*sameCount)
	id := same.ids.Front().Value.(string)
	if !l.ageless {
		l.age = same.n
	}
	l.Remove(id)
	return id
}

func (l *lfu) Remove(id string) {
	if c := l.at[id]; c != nil {
		l.drop(c)
		delete(l.at, id)
	}
}

func (l *lfu) Resize(limit int) []string {
	l.limit = limit
	return shrink(l.len, limit, l.evict)
}
