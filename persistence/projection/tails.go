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

// tails has a [tail] for each journal that the projections of a system read.
type tails struct {
	mu  sync.Mutex // taken before the mutex of a tail
	all []*tail
}

func tailsOn(sys *actor.System) *tails {
	t, err := actor.Extension(sys, func(*actor.System) (*tails, error) { return &tails{}, nil })
	if err != nil { // the system didn't answer in time: the projection reads alone
		return &tails{}
	}
	return t
}

// member is a projection as its tail sees it.
type member struct {
	tails  *tails
	tail   *tail
	filter persistence.Filter
	actor  actor.PID

	woken   atomic.Bool // a checkJournal from the tail is in the mailbox
	follows atomic.Bool // see tailPosition
}

// join adds a projection to the tail of its journal. The tail subscribes to the journal for all its members.
func (ts *tails) join(journal persistence.ReadJournal, filter persistence.Filter, pid actor.PID) *member {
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
	m := &member{tails: ts, tail: ts.all[at], filter: filter, actor: pid}
	m.tail.setMembers(append(slices.Clone(m.tail.members), m))
	return m
}

// leave removes the member, and with the last member the tail. It may be repeated.
func (m *member) leave() {
	ts, t := m.tails, m.tail
	ts.mu.Lock()
	defer ts.mu.Unlock()
	at := slices.Index(t.members, m)
	if at < 0 {
		return
	}
	t.setMembers(slices.Delete(slices.Clone(t.members), at, at+1))
	if len(t.members) > 0 {
		return
	}
	ts.all = slices.DeleteFunc(ts.all, func(other *tail) bool { return other == t })
	if t.notified() {
		t.unsubscribe()
	}
}

func (m *member) wake() {
	if !m.woken.Swap(true) {
		m.actor.Tell(checkJournal{})
	}
}

// poll makes the member's poll that of all members that follow the tail, unless another member has just polled.
func (m *member) poll(now time.Time, every time.Duration) {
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

// coverOf returns the narrowest filter that selects all that the members select.
func coverOf(members []*member) (cover persistence.Filter) {
	common := func(a, b string) string {
		if a != b {
			return ""
		}
		return a
	}
	for i, m := range members {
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
