package actor

import (
	"fmt"
	"sync"
)

// errSystemEnded is the error of an ask that was still waiting when its system ended.
var errSystemEnded = fmt.Errorf("the system has %w before the answer came; the request may have been handled", ErrStopped)

// askLimits knows the asks that are waiting, and ends them when the system ends.
//
// It also enforces the deadlines of asks that use the system's ask timeout, as most do.
// The oldest ask always expires first, so one timer is enough; a timer for each would
// cost more than the rest of the ask. That timer is used with the machine's clock only, because
// tests with other clocks count timers.
type askLimits struct {
	mu     sync.Mutex
	shared askList // the asks that share the timer
	others askList
	timer  Timer // pending, even after the last ask has ended
	closed bool
}

// askList is a doubly linked list of asks, oldest first.
type askList struct{ first, last *reply }

func (l *askList) push(r *reply) {
	if r.prev = l.last; r.prev != nil {
		r.prev.next = r
	} else {
		l.first = r
	}
	l.last = r
}

// unlink takes r out of the list, unless it has left already.
func (l *askList) unlink(r *reply) {
	if r.prev == nil && l.first != r {
		return
	}
	if r.prev != nil {
		r.prev.next = r.next
	} else {
		l.first = r.next
	}
	if r.next != nil {
		r.next.prev = r.prev
	} else {
		l.last = r.prev
	}
	r.prev, r.next = nil, nil
}

func (l *askLimits) list(shared bool) *askList {
	if shared {
		return &l.shared
	}
	return &l.others
}

// add registers an ask. It returns false if the system has ended.
func (l *askLimits) add(r *reply, shared bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	l.list(shared).push(r)
	if shared && l.timer == nil {
		s := r.sys
		l.timer = s.clock.AfterFunc(s.askTimeout, func() { l.expire(s) })
	}
	return true
}

// askExpiry is the registration of an ask with askLimits.
type askExpiry struct {
	reply  *reply
	shared bool
	timer  Timer // of this ask alone; may be nil
}

// stop ends the registration.
func (e askExpiry) stop() {
	l := &e.reply.sys.askLimits
	l.mu.Lock()
	l.list(e.shared).unlink(e.reply)
	l.mu.Unlock()
	if e.timer != nil {
		e.timer.Stop()
	}
}

// expire ends the asks whose deadline has passed, and sets the timer for the next one.
func (l *askLimits) expire(s *System) {
	now := s.clock.Now()
	var timeouts []func()
	l.mu.Lock()
	for r := l.shared.first; r != nil && !r.deadline.After(now); r = l.shared.first {
		l.shared.unlink(r)
		late := r
		timeouts = append(timeouts, func() { late.timeout(s.askTimeout) })
	}
	l.timer = nil
	if next := l.shared.first; next != nil {
		l.timer = s.clock.AfterFunc(next.deadline.Sub(now), func() { l.expire(s) })
	}
	l.mu.Unlock()
	callAll(timeouts)
}

// close ends all asks when the last actor has stopped, and refuses later ones.
func (l *askLimits) close() {
	var failures []func()
	l.mu.Lock()
	l.closed = true
	for _, list := range []*askList{&l.shared, &l.others} {
		for list.first != nil {
			r := list.first
			list.unlink(r)
			failures = append(failures, func() { r.decide(nil, errSystemEnded) })
		}
	}
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
	l.mu.Unlock()
	callAll(failures)
}
