package ddata

import (
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
)

// subscriptions sends changes to the actors that have subscribed. It belongs to the replicator.
type subscriptions struct {
	d    *Data
	subs []subscribe
}

// subscribe adds a subscription and sends the subscriber the current values.
func (r *subscriptions) subscribe(ctx *actor.Context, s subscribe) {
	r.drop(func(o subscribe) bool { return o.key == s.key && o.who == s.who })
	r.follow(append(r.subs, s)) // first, so that no change gets lost between this value and the next
	ctx.Watch(s.who)
	keys := []string{s.key}
	if prefix, all := strings.CutSuffix(s.key, "*"); all {
		keys = r.d.Keys(prefix)
	}
	for _, key := range keys {
		if item, _, ok := r.d.lookup(key); ok {
			r.send(ctx, s, item)
		}
	}
}

// drop removes subscriptions.
func (r *subscriptions) drop(which func(s subscribe) bool) {
	var left []subscribe
	for _, s := range r.subs {
		if !which(s) {
			left = append(left, s)
		}
	}
	r.follow(left)
}

// follow replaces the subscriptions.
func (r *subscriptions) follow(subs []subscribe) {
	r.subs = subs
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	r.d.hasSubscribers = len(subs) > 0
}

// matches reports whether a subscription to name includes a key: name is the key, or ends with
// * and begins like it.
func matches(name, key string) bool {
	prefix, all := strings.CutSuffix(name, "*")
	return key == name || all && strings.HasPrefix(key, prefix)
}

func (r *subscriptions) tell(ctx *actor.Context, key string) {
	item, _, ok := r.d.lookup(key)
	if !ok { // it has expired
		item.Key = key
	}
	for _, s := range r.subs {
		if matches(s.key, key) {
			r.send(ctx, s, item)
		}
	}
}

func (r *subscriptions) send(ctx *actor.Context, s subscribe, i core.Item) {
	if msg := s.make(i); msg != nil {
		ctx.Tell(s.who, msg)
	}
}
