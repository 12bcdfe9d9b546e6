package passivation

import (
	"cmp"
	"math"
)

// TinyLFU keeps new entities in a small window. An entity that drops out of the window
// stays only if it was used more often recently than the entity that it would displace,
// which [SegmentedLRU] chooses. So a scan over many entities doesn't displace popular
// ones. The size of the window adapts to the load. The zero value is ready to use.
// (Einziger, Friedman and Manes, "TinyLFU: A Highly Efficient Cache Admission Policy",
// 2017; and "Adaptive Software Cache Management", 2018.)
type TinyLFU struct {
	// Window is the fraction of the capacity that is initially reserved for new entities, above 0
	// and up to 1. Default 0.01.
	Window float64
}

// New implements [Strategy].
func (s TinyLFU) New(limit int) Policy {
	if s.Window > 1 {
		s.Window = 0
	}
	share := cmp.Or(max(s.Window, 0), minWindow)
	t := &tinyLFU{window: newRecency(), share: share, step: -stepFirst}
	t.main = newSegmented(0, SegmentedLRU{})
	t.Resize(limit)
	return t
}

// Parameters of the search for the best window size. It is hill climbing: the size
// changes in one direction as long as more messages find their entity running, in steps
// that shrink, and the search starts over when the load changes.
const (
	minWindow   = 0.01
	stepFirst   = 0.0625
	stepShrink  = 0.98
	stepAgain   = 0.05 // change in hit rate that restarts the search for a window size
	adjustEvery = 10   // messages between window adjustments, as a multiple of the limit
)

type tinyLFU struct {
	window recency
	main   *segmented
	seen   *sketch
	limit  int

	share, step float64
	uses, hits  int
	// before is the hit rate that was measured when the policy last resized its window, the
	// capacity that it reserves for new entities.
	before float64
}

func (t *tinyLFU) windowMax() int { return min(t.limit, max(1, int(t.share*float64(t.limit)))) }

func (t *tinyLFU) len() int { return t.window.Len() + t.main.Len() }

func (t *tinyLFU) Touch(id string) (stop string) {
	t.seen.use(id)
	t.uses++
	if t.window.Contains(id) {
		t.window.use(id)
		t.hits++
	} else if t.main.hit(id) {
		t.hits++
	} else {
		t.window.use(id)
		if t.window.Len() > t.windowMax() {
			stop = t.promote(t.window.evict())
		}
	}
	if t.uses >= adjustEvery*t.limit {
		t.climb()
	}
	return stop
}

// promote tries to move the entity id from the window, which holds new entities, to the main list
// of established entities. It returns the id of an entity to passivate, or "" if the limit on
// entities isn't reached.
//
// At the limit, id competes with the entity that the main list would evict next. The less
// frequently used of the two is passivated, and id loses a tie.
func (t *tinyLFU) promote(id string) (stop string) {
	if t.len() < t.limit {
		t.main.once.use(id)
		return ""
	}
	if t.main.Len() == 0 || t.seen.count(id) <= t.seen.count(t.main.oldest()) {
		return id
	}
	stop = t.main.evict()
	t.main.once.use(id)
	return stop
}

// climb grows or shrinks the window, the capacity that is reserved for new entities, by one step.
// It reverses the direction if the hit rate has fallen since the previous step.
func (t *tinyLFU) climb() {
	now := float64(t.hits) / float64(t.uses)
	change := now - t.before
	if change < 0 {
		t.step = -t.step
	}
	t.share = min(1, max(minWindow, t.share+t.step))
	if math.Abs(change) >= stepAgain {
		t.step = math.Copysign(stepFirst, t.step)
	} else {
		t.step *= stepShrink
	}
	t.uses, t.hits, t.before = 0, 0, now
	t.divide()
}

// divide moves entity ids between the policy's two lists, the window for new entities and the main
// list for established ones, until both are within their size limits. It evicts no entity.
func (t *tinyLFU) divide() {
	t.main.limit = t.limit - t.windowMax()
	for t.window.Len() > t.windowMax() {
		t.main.once.use(t.window.evict())
	}
	for t.main.Len() > t.main.limit {
		t.window.use(t.main.evict())
	}
}

func (t *tinyLFU) Remove(id string) {
	if !t.window.LRU.Remove(id) {
		t.main.Remove(id)
	}
}

func (t *tinyLFU) Resize(limit int) []string {
	t.limit, t.seen = limit, newSketch(limit)
	stop := shrink(t.len, limit, func() string {
		if t.main.Len() > 0 {
			return t.main.evict()
		}
		return t.window.evict()
	})
	t.divide()
	return stop
}
