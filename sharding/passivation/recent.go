package passivation

import (
	"cmp"
	"math"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// LRU stops the least recently used entity. It suits most workloads, but performs badly if messages
// cycle through more entities than may run. The zero value is ready to use.
type LRU struct{}

// New implements [Strategy].
func (LRU) New(limit int) Policy { return &lru{recency: newRecency(), limit: limit} }

// recency is a list of entity ids, ordered by their last use.
type recency struct {
	*simplelru.LRU[string, struct{}]
}

func newRecency() recency {
	l, _ := simplelru.NewLRU[string, struct{}](math.MaxInt, nil) // fails only for sizes below 1
	return recency{l}
}

func (r recency) use(id string) { r.Add(id, struct{}{}) }

// evict removes and returns the id that has not been used for the longest time.
func (r recency) evict() string {
	id, _, _ := r.RemoveOldest()
	return id
}

type lru struct {
	recency
	limit int
}

func (l *lru) Touch(id string) (stop string) {
	l.use(id)
	if l.Len() > l.limit {
		return l.evict()
	}
	return ""
}

func (l *lru) Remove(id string) { l.recency.Remove(id) }

func (l *lru) Resize(limit int) []string {
	l.limit = limit
	return shrink(l.Len, limit, l.evict)
}

// SegmentedLRU is [LRU] in two parts. An entity begins in the first part, and its second
// message moves it to the protected part, where entities that were used only once can't displace
// it. The zero value is ready to use.
type SegmentedLRU struct {
	// Protected is the largest fraction of the capacity that the protected part may use, above 0
	// and below 1. That part holds entities that were used more than once. Default 0.8. A higher
	// value favours frequently used entities, and a lower value favours new entities.
	Protected float64
}

// New implements [Strategy].
func (s SegmentedLRU) New(limit int) Policy { return newSegmented(limit, s) }

type segmented struct {
	once, often recency
	share       float64
	limit       int
}

func newSegmented(limit int, s SegmentedLRU) *segmented {
	if s.Protected >= 1 {
		s.Protected = 0
	}
	share := cmp.Or(max(s.Protected, 0), 0.8)
	return &segmented{once: newRecency(), often: newRecency(), share: share, limit: limit}
}

func (s *segmented) Len() int { return s.once.Len() + s.often.Len() }

// hit marks the entity id as the most recently used, and moves it to the protected part of the
// cache, which holds entities that were used more than once. If the policy doesn't track id, hit
// does nothing and returns false.
func (s *segmented) hit(id string) bool {
	switch {
	case s.often.Contains(id):
		s.often.use(id)
	case s.once.Contains(id):
		s.once.LRU.Remove(id)
		s.often.use(id)
		if s.often.Len() > int(s.share*float64(s.limit)) {
			s.once.use(s.often.evict())
		}
	default:
		return false
	}
	return true
}

// oldest returns the id that would be evicted next.
func (s *segmented) oldest() string {
	from := s.once
	if from.Len() == 0 {
		from = s.often
	}
	id, _, _ := from.GetOldest()
	return id
}

func (s *segmented) evict() string {
	id := s.oldest()
	s.Remove(id)
	return id
}

func (s *segmented) Touch(id string) (stop string) {
	if s.hit(id) {
		return ""
	}
	if s.Len() >= s.limit {
		stop = s.evict()
	}
	s.once.use(id)
	return stop
}

func (s *segmented) Remove(id string) {
	if !s.once.LRU.Remove(id) {
		s.often.LRU.Remove(id)
	}
}

func (s *segmented) Resize(limit int) []string {
	s.limit = limit
	for s.often.Len() > int(s.share*float64(limit)) {
		s.once.use(s.often.evict())
	}
	return shrink(s.Len, limit, s.evict)
}
