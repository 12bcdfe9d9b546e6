package loadshed

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	maxClasses = 64  // of a group
	namesMax   = 256 // of the declared classes that a gate observes at a time
	nameMax    = 128 // bytes of a name that are kept
)

// BoundedName returns the name of a declared class, with a hash in the place of an excess in length.
func BoundedName(name string) string {
	if len(name) <= nameMax {
		return name
	}
	return strings.ToValidUTF8(name[:nameMax], "") + "…" + strconv.FormatUint(xxhash.Sum64String(name), 16)
}

// group has the classes of the requests that have declared the same name, or no name. Its classes may share a queue.
type group struct {
	name    string
	classes []*class
	tenants tenants // of all classes together
}

// classOf returns the class of an ask, or nil if too many classes are in use.
func (g *group) classOf(now time.Time, gate *Gate, a *Ask) *class {
	k := kindOf(a)
	if c := g.find(k, a.Timeout); c != nil {
		return c
	}
	if len(g.classes) == maxClasses {
		g.forget(func(c *class) bool { return c.isUnused(now) })
	}
	if len(g.classes) == maxClasses {
		return nil
	}
	c := &class{gate: gate, group: g, kind: k, limiter: limiter{timeout: a.Timeout}, stepped: now, progress: now, used: now}
	g.classes = append(g.classes, c)
	return c
}

func (g *group) find(k kind, timeout time.Duration) *class {
	for _, c := range g.classes {
		if c.takes(k, timeout) {
			return c
		}
	}
	return nil
}

func (g *group) forget(dispensable func(*class) bool) {
	g.classes = slices.DeleteFunc(g.classes, func(c *class) bool {
		if !dispensable(c) {
			return false
		}
		for c.open.oldest != nil {
			c.close(c.open.oldest)
		}
		return true
	})
}

// servesQueue reports whether a class other than c has a queue that is being served.
func (g *group) servesQueue(now time.Time, c *class) bool {
	return slices.ContainsFunc(g.classes, func(other *class) bool { return other != c && now.Sub(other.served) < other.timeout })
}

// groups has the groups of a gate. The zero value is ready.
type groups struct {
	unnamed group
	byName  groupCache // nil until a request names a class
}

// groupCache is an LRU cache. With a field of the generic type, each package that names an actor system would compile that type.
type groupCache interface {
	Add(name string, g *group) (evicted bool)
	Get(name string) (*group, bool)
	GetOldest() (string, *group, bool)
	Remove(name string) bool
	Values() []*group
	Len() int
}

// named returns the group with a name, or nil if too many names are in use.
func (s *groups) named(now time.Time, name string) *group {
	if name == "" {
		return &s.unnamed
	}
	if s.byName == nil {
		s.byName, _ = simplelru.NewLRU[string, *group](namesMax, nil) // fails only for sizes below 1
	}
	if g, ok := s.byName.Get(name); ok {
		return g
	}
	if s.byName.Len() == namesMax && !s.evict(now) {
		return nil
	}
	g := &group{name: strings.Clone(name)}
	s.byName.Add(g.name, g)
	return g
}

// evict removes the least recently used group and reports true, unless that group may have a queue. Then the next call tries
// another group.
func (s *groups) evict(now time.Time) bool {
	name, g, _ := s.byName.GetOldest()
	g.forget(func(c *class) bool { return c.isUnused(now) || c.open.n <= 1 && !c.isLimited() })
	if len(g.classes) > 0 {
		s.byName.Get(name)
		return false
	}
	return s.byName.Remove(name)
}

func (s *groups) all() []*group {
	if s.byName == nil {
		return []*group{&s.unnamed}
	}
	return append(s.byName.Values(), &s.unnamed)
}
