package projection

import (
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// tails holds one cache of recent events ([tail]) for each journal that an actor system's
// projections read.
type tails struct {
	mu  sync.Mutex // guards the list of tails; acquired before tail.mu
	all []*tail
}

func tailsOn(sys *actor.System) *tails {
	t, err := actor.Extension(sys, func(*actor.System) (*tails, error) { return &tails{}, nil })
	if err != nil { // the system didn't answer in time: the projection reads alone
		return &tails{}
	}
	return t
}

// subscriber is one projection's subscription to a [tail], the shared cache of a journal's recent
// events.
type subscriber struct {
	tails  *tails
	tail   *tail
	filter persistence.Filter
	actor  actor.PID

	// woken is set while a wake-up message is in the projection's mailbox, so that no second one is
	// sent.
	woken   atomic.Bool
	follows atomic.Bool // set while the projection is caught up and may use the cache
}

// join subscribes the projection pid to the tail of journal, and creates the tail if necessary. The
// tail registers once for the journal's notifications and passes them on to all its subscribers.
func (ts *tails) join(journal persistence.ReadJournal, filter persistence.Filter, pid actor.PID) *subscriber {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	shareable := reflect.ValueOf(journal).Comparable()
	at := slices.IndexFunc(ts.all, func(t *tail) bool { return shareable && t.journal == journal })
	if at < 0 {
		t := &tail{journal: journal}
		if n, ok := journal.(persistence.Notifier); ok {
			t.unsubscribe = n.Notify(t.notify)
		}
		at, ts.all = len(ts.all), append(ts.all, t)
	}
	m := &subscriber{tails: ts, tail: ts.all[at], filter: filter, actor: pid}
	m.tail.setSubscribers(append(slices.Clone(m.tail.subscribers), m))
	return m
}

// leave unsubscribes m from its tail, and removes the tail if m was the last subscriber. It is
// idempotent.
func (m *subscriber) leave() {
	ts, t := m.tails, m.tail
	ts.mu.Lock()
	defer ts.mu.Unlock()
	at := slices.Index(t.subscribers, m)
	if at < 0 {
		return
	}
	t.setSubscribers(slices.Delete(slices.Clone(t.subscribers), at, at+1))
	if len(t.subscribers) > 0 {
		return
	}
	ts.all = slices.DeleteFunc(ts.all, func(other *tail) bool { return other == t })
	if t.notified() {
		t.unsubscribe()
	}
}

func (m *subscriber) wake() {
	if !m.woken.Swap(true) {
		m.actor.Tell(checkJournal{})
	}
}

// poll marks the cache as out of date and wakes the other projections that use it, so that one poll
// of the journal serves them all. It does nothing if any subscriber has polled within roughly the
// interval every.
func (m *subscriber) poll(now time.Time, every time.Duration) {
	t := m.tail
	t.mu.Lock()
	since := now.Sub(t.polledAt)
	due := since < 0 || since >= every-every/8 // timers aren't exact
	if due {
		t.polledAt = now
	}
	t.mu.Unlock()
	if !due {
		return
	}
	for _, other := range t.expire() {
		if other != m && other.follows.Load() {
			other.wake()
		}
	}
}

// coverOf returns the narrowest filter that selects every event that any of the subscribers
// selects.
func coverOf(subscribers []*subscriber) (cover persistence.Filter) {
	common := func(a, b string) string {
		if a != b {
			return ""
		}
		return a
	}
	for i, m := range subscribers {
		f := m.filter
		if i > 0 {
			_, last := f.Slices()
			_, lastOfCover := cover.Slices()
			f = persistence.Filter{
				ID: common(f.ID, cover.ID), Kind: common(f.Kind, cover.Kind), Tag: common(f.Tag, cover.Tag),
				FromSlice: min(f.FromSlice, cover.FromSlice), EndSlice: (max(last, lastOfCover) + 1) % persistence.SliceCount,
			}
		}
		cover = f
	}
	return cover
}
