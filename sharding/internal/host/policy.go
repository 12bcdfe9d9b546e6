package host

import (
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/sharding/passivation"
)

// policy drives the passivation policy of a shard. If the user's policy panics or ends its goroutine,
// LRU takes its place. The caller holds the route's lock.
type policy struct {
	passivation.Policy
	limit    int
	custom   bool               // the user's code
	evict    func(id string)    // stops an entity
	evictAll func(ids []string) // stops many entities
	ids      func() []string    // of the shard's entities
	failure  func(panicked any)
	runner   callback.Runner // of the user's code
}

// init makes the policy.
func (p *policy) init(s passivation.Strategy) {
	switch s.(type) {
	case passivation.LRU, passivation.MRU, passivation.LFU, passivation.SegmentedLRU, passivation.TinyLFU:
	default:
		p.custom = true
	}
	p.call(func() { p.Policy = s.New(p.limit) })
}

// call calls the policy. The user's code runs on another goroutine, because the caller may be
// reading a connection or running the region.
func (p *policy) call(f func()) {
	if !p.custom {
		f()
	} else if panicked, returned := p.runner.Do(f); !returned {
		p.replace(panicked)
	}
}

func (p *policy) replace(panicked any) {
	p.failure(panicked)
	p.Policy, p.custom = passivation.LRU{}.New(p.limit), false
	for _, id := range p.ids() {
		p.touch(id, true)
	}
}

// touch records a message for an entity, and evicts another if there are too many. known says that
// the entity is running.
func (p *policy) touch(id string, known bool) {
	var other string
	switch {
	case !p.custom:
		other = p.Touch(id)
	case known:
		other = p.touchInline(id)
	default:
		other = p.touchIsolated(id)
	}
	if other != "" {
		p.evict(other)
	}
}

// touchInline spares most messages the switch to another goroutine.
func (p *policy) touchInline(id string) (other string) {
	returned := false
	defer func() {
		if !returned {
			p.replace(recover())
		}
	}()
	other = p.Touch(id)
	returned = true
	return other
}

func (p *policy) touchIsolated(id string) (other string) {
	p.call(func() { other = p.Touch(id) })
	if !p.custom {
		return p.Touch(id)
	}
	return other
}

func (p *policy) resize(limit int) {
	if limit == p.limit {
		return
	}
	p.limit = limit
	var others []string
	p.call(func() { others = p.Resize(limit) })
	p.evictAll(others)
}

func (p *policy) remove(id string) {
	if !p.custom {
		p.Remove(id)
		return
	}
	p.call(func() { p.Remove(id) })
}
