package host

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/sharding/passivation"
)

// policy runs the eviction policy of one shard, which chooses the entities to stop for EntitiesMax.
// If a user's policy panics or ends its goroutine, LRU replaces it. The route's lock guards it.
type policy struct {
	passivation.Policy
	*shared
	shard  uint32
	limit  int             // the number of entities that may run in the shard
	custom bool            // set if Policy is the user's code
	runner callback.Runner // runs the user's code on another goroutine

	// These functions act on the shard's entity set.
	evict      func(id string)
	evictPaced func(ids []string)
	ids        func(match func(r *record) bool) []string
}

func (p *policy) init() {
	switch p.settings.Passivation.(type) {
	case passivation.LRU, passivation.MRU, passivation.LFU, passivation.SegmentedLRU, passivation.TinyLFU:
	default:
		p.custom = true
	}
	p.limit = p.capacity.share()
	p.call(func() { p.Policy = p.settings.Passivation.New(p.limit) })
}

// call runs f, which uses the policy. The user's code runs on another goroutine, because
// runtime.Goexit must not end a goroutine that reads a connection or runs the region.
func (p *policy) call(f func()) {
	if !p.custom {
		f()
	} else if panicked, returned := p.runner.Do(f); !returned {
		p.replace(panicked)
	}
}

func (p *policy) replace(panicked any) {
	p.sys.Log().Error().Str("sharding", p.name).Uint32("shard", p.shard).Str("strategy", fmt.Sprintf("%T", p.settings.Passivation)).Str("panic", fmt.Sprint(panicked)).
		Msg("the passivation policy panics or calls runtime.Goexit; LRU takes its place in this shard")
	p.Policy, p.custom = passivation.LRU{}.New(p.limit), false
	for _, id := range p.ids(func(r *record) bool { return r.isActive() || r.life.IsStarting() }) {
		p.touch(id, true)
	}
}

// touch records a message for an entity, and evicts another entity if there are too many. known
// indicates that the entity is already running.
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

// touchInline calls the user's policy on the sender's goroutine. A switch to another goroutine would
// be too slow for each message to a running entity.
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
	if p.counters.hasMany() {
		p.evictPaced(others)
		return
	}
	for _, id := range others {
		p.evict(id)
	}
}

func (p *policy) remove(id string) {
	if !p.custom {
		p.Remove(id)
		return
	}
	p.call(func() { p.Remove(id) })
}
