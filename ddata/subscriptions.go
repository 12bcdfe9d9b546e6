package ddata

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// subscriptions sends changes to the actors that have subscribed. It is part of the replicator
// actor's state.
type subscriptions struct {
	d *Data
	// byName holds the subscriptions to each name, which is a key or a prefix followed by *. The
	// inner map is keyed by an encoded sequence number, so it is sorted from oldest to newest.
	byName map[string]treap.Map[subscribe]
	// byActor maps a subscriber, and then a subscribed key or prefix, to the sequence number under
	// which the field byName holds that subscription.
	byActor map[actor.PID]map[string]string
	lengths []int // sorted lengths of all prefixes ever subscribed to
	// last is the latest sequence number given to a subscription or a missed change.
	last uint64
	// missed holds the notifications that a full mailbox refused, with sequence numbers that order
	// the retries.
	missed map[missedChange]uint64
}

// missedChange is a key whose latest value didn't fit into the mailbox of a subscriber.
type missedChange struct {
	who       actor.PID
	name, key string // the subscribed key or prefix, and the key that changed
}

// resendDue is a timer message that makes the replicator retry the notifications that full
// mailboxes refused.
type resendDue struct{}

const resendAfter = time.Second

func newSubscriptions(d *Data) subscriptions {
	return subscriptions{d: d, byName: map[string]treap.Map[subscribe]{}, byActor: map[actor.PID]map[string]string{}, missed: map[missedChange]uint64{}}
}

// subscribe adds or replaces a subscription, and sends the subscriber the current values.
func (s *subscriptions) subscribe(ctx *actor.Context, m subscribe) {
	if s.byActor[m.who] == nil {
		s.byActor[m.who] = map[string]string{}
		// Watching an entity's ref would report Terminated immediately.
		if m.who.IsWatchable() || m.who.IsZero() {
			ctx.Watch(m.who)
		}
	}
	position, known := s.byActor[m.who][m.key]
	if !known {
		s.last++
		position = string(wire.AppendUint64(nil, s.last))
	}
	s.byActor[m.who][m.key], s.byName[m.key] = position, s.byName[m.key].Set(position, m)
	s.publishDemand() // before reading the values, so that no change is missed
	keys := []string{m.key}
	if prefix, all := strings.CutSuffix(m.key, "*"); all {
		if at, known := slices.BinarySearch(s.lengths, len(prefix)); !known {
			s.lengths = slices.Insert(s.lengths, at, len(prefix))
		}
		keys = s.d.Keys(prefix)
	}
	for _, key := range keys {
		if item, _, ok := s.d.lookup(key); ok {
			s.send(ctx, m, item)
		}
	}
}

func (s *subscriptions) unsubscribe(ctx *actor.Context, who actor.PID, name string) {
	position, known := s.byActor[who][name]
	if !known {
		return
	}
	s.byName[name] = s.byName[name].Delete(position)
	if s.byName[name].Len() == 0 {
		delete(s.byName, name)
	}
	delete(s.byActor[who], name)
	if len(s.byActor[who]) == 0 {
		delete(s.byActor, who)
		ctx.Unwatch(who)
		s.publishDemand()
	}
}

func (s *subscriptions) unsubscribeAll(ctx *actor.Context, who actor.PID) {
	for name := range s.byActor[who] { //det:ok all are removed, and nothing is sent
		s.unsubscribe(ctx, who, name)
	}
}

// publishDemand updates Data.hasSubscribers, which determines whether the replicator is told about
// changed keys.
func (s *subscriptions) publishDemand() {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	s.d.hasSubscribers = len(s.byActor) > 0
}

func (s *subscriptions) notify(ctx *actor.Context, key string) {
	item, _, ok := s.d.lookup(key)
	if !ok { // the key has expired
		item.Key = key
	}
	for _, m := range s.byName[key].All() {
		s.send(ctx, m, item)
	}
	for _, n := range s.lengths {
		if n > len(key) {
			break
		}
		for _, m := range s.byName[key[:n]+"*"].All() {
			s.send(ctx, m, item)
		}
	}
}

// send notifies the subscriber of m about item i without blocking. If the subscriber's mailbox is
// full, send schedules a retry.
func (s *subscriptions) send(ctx *actor.Context, m subscribe, i core.Item) {
	this := missedChange{who: m.who, name: m.key, key: i.Key}
	if msg := m.make(i); msg == nil || !errors.Is(m.who.Offer(msg, ctx.Self()), actor.ErrMailboxFull) {
		delete(s.missed, this)
		return
	}
	if !ctx.HasTimer(resendDue{}) {
		ctx.AfterKey(resendDue{}, resendAfter, resendDue{})
	}
	if _, known := s.missed[this]; !known {
		s.last++
		s.missed[this] = s.last
	}
}

// resend retries the notifications that full mailboxes refused, oldest first. It sends each key's
// current value.
func (s *subscriptions) resend(ctx *actor.Context) {
	full := map[actor.PID]bool{}
	for _, c := range slices.SortedFunc(maps.Keys(s.missed), func(a, b missedChange) int { return cmp.Compare(s.missed[a], s.missed[b]) }) {
		position, subscribed := s.byActor[c.who][c.name]
		if !subscribed {
			delete(s.missed, c)
		}
		if !subscribed || full[c.who] {
			continue
		}
		m, _ := s.byName[c.name].Get(position)
		item, _, ok := s.d.lookup(c.key)
		if !ok { // the key has expired
			item.Key = c.key
		}
		s.send(ctx, m, item)
		_, full[c.who] = s.missed[c]
	}
}
