package saver

import (
	"bytes"
	"cmp"
	"container/list"
	"errors"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/backup"
	"github.com/troupe-go/troupe/sharding/internal/outlet"
	"github.com/troupe-go/troupe/sharding/internal/saving"
)

// entry is the state of one entity. The lock of its shard guards it.
type entry struct {
	shard    *Shard
	id       string
	life     saving.State
	state    []byte // nil if the entity has none
	version  string // the stored version that state continues
	erasedBy uint64 // the latest change that follows a call of sharding.Delete, or 0
	err      error  // why the latest call has failed, or nil

	outlet  *outlet.Outlet // the outlet of the running incarnation, or nil
	waiters []waiter       // oldest first
	timer   actor.Timer

	unsaved *list.Element // the entry's place in Saver.unsaved, or nil
	bytes   int           // how much the memory limit counts for the entry
	// inDoubt holds the hashes of the states whose saves have failed, and may still take effect. Only the
	// current call uses it, without the lock.
	inDoubt []uint64
}

// waiter stands for the outputs that wait for a change.
type waiter struct {
	change uint64
	copy   outlet.Copy
}

// occasion holds the facts of an event, and the data that its effects need.
type occasion struct {
	saving.Facts
	found []byte // for saving.Found: the stored state
}

var errMoved = errors.New("the entity has left this host before the store confirmed its state")

func (e *entry) versioned() warm.Versioned {
	return warm.Versioned{
		State: e.state, HasVersion: e.life.HasVersion(), Version: e.version,
		IsSaved: e.life.Saved() == e.life.Latest(), Erases: e.erasedBy > e.life.Saved(),
	}
}

// cause returns why the entry's outputs fail. Callers may try again, and a feed must not blame its record.
func (e *entry) cause() error { return errclass.Mark(cmp.Or(e.err, errMoved), errclass.ErrTemporary) }

// step applies an event, and performs its effects. It returns the call of the store that the caller must make.
func (e *entry) step(event saving.Event, on occasion) (call callKind) {
	s, before := e.shard, e.life
	on.HasBackups, on.AnswersEarly = s.backup != nil, s.outlets.AnswerEarly
	var effects saving.Effects
	e.life, effects = e.life.Step(event, on.Facts)
	for effects != 0 {
		effect := effects & -effects // the lowest bit
		effects &^= effect
		switch effect {
		case saving.TakeStored:
			e.takeStored(on.found)
		case saving.Publish:
			// After the grant has ended, the next host may start the entity as soon as it has the entity's own
			// changes. Anything later could replace a newer state.
			if s.backup != nil && (event == saving.Changed || !s.hasEnded) {
				s.changes = append(s.changes, backup.Change{ID: e.id, State: e.versioned().Encode()})
			}
		case saving.Drop:
			e.drop()
		case saving.HandOver:
			s.handOver(e)
		case saving.RemoveCopy:
			// The only such removal that must reach the next host is that of changes whose outputs have failed.
			if s.backup != nil && (!s.hasEnded || before.IsUnsaved() && !before.IsAhead() && event != saving.Saved) {
				s.changes = append(s.changes, backup.Change{ID: e.id})
			}
		case saving.ReleaseOutputs:
			e.answer(e.life.Safe(), nil)
		case saving.FailOutputs:
			e.answer(e.life.Latest(), e.cause())
		case saving.Wake:
			s.later = append(s.later, func() { s.host.Loaded(e.id) })
		case saving.SetTimer:
			e.setTimer()
		case saving.Enqueue:
			e.stopTimer()
			s.enqueue(e, false)
		case saving.EnqueueFirst:
			e.stopTimer()
			s.enqueue(e, true)
		case saving.Load:
			call = load
		case saving.Save:
			call = save
		case saving.Forget:
			e.stopTimer()
			delete(s.entries, e.id)
		}
	}
	e.recount(before)
	return call
}

var errColdStart = errors.New("the store has another state")

func (e *entry) takeStored(found []byte) {
	if v := e.shard.Saver; e.state != nil && !bytes.Equal(warm.Recode(v.sys, e.state), warm.Recode(v.sys, found)) {
		v.NoteDropped(warm.Unversioned, e.id, errColdStart)
	}
	e.state = found
}

func (e *entry) drop() {
	s, running, cause := e.shard, e.outlet, e.cause()
	s.NoteDropped(warm.Unsaved, e.id, cause)
	if running != nil {
		s.later = append(s.later, func() { running.Abort(cause) })
	}
}

// answer ends the wait of the outputs up to a change, with the result err.
func (e *entry) answer(change uint64, err error) {
	n := 0
	for ; n < len(e.waiters) && e.waiters[n].change <= change; n++ {
		c := e.waiters[n].copy
		e.shard.later = append(e.shard.later, func() { c.Done(err) })
	}
	e.waiters = slices.Delete(e.waiters, 0, n)
}

// await adds outputs whose change has been copied, or has no second node to go to.
func (e *entry) await(w waiter, hasCopy bool) {
	e.waiters = append(e.waiters, w)
	if hasCopy {
		isBehind := !e.life.IsAhead() && e.shard.isBehind()
		e.step(saving.Copied, occasion{Facts: saving.Facts{Change: w.change, IsBehind: isBehind}})
	} else {
		e.step(saving.Awaited, occasion{Facts: saving.Facts{Change: w.change}})
	}
}

// copied is called when the backup has confirmed or refused the change of w.
func (e *entry) copied(w waiter, hasCopy bool, err error) {
	if err != nil {
		// The holder may still have an older copy, from which a failover would continue. So not even
		// the store can make these outputs safe.
		w.copy.Done(err)
		return
	}
	w.copy.Outlet().SetHurries(hasCopy)
	e.shard.mu.Lock()
	e.await(w, hasCopy)
	e.shard.unlockAndPerform()
}

func (e *entry) setTimer() {
	e.stopTimer()
	var timer actor.Timer
	timer = e.shard.sys.Clock().AfterFunc(e.life.Delay(), func() {
		e.shard.mu.Lock()
		if e.timer == timer { // otherwise it was stopped too late
			e.step(saving.TimerExpired, occasion{})
		}
		e.shard.unlockAndPerform()
	})
	e.timer = timer
}

func (e *entry) stopTimer() {
	if e.timer != nil {
		e.timer.Stop()
		e.timer = nil
	}
}

// recount updates the counts of the shard and of the saver, which have included the entry as before.
func (e *entry) recount(before saving.State) {
	s, now := e.shard, e.life
	s.recount(before, now)
	size := 0
	if s.backup == nil && now.IsUnsaved() { // a backup counts its states itself
		size = len(e.state)
	}
	s.outlets.Count(size - e.bytes)
	e.bytes = size
	if before.IsAhead() == now.IsAhead() && before.IsUnsaved() == now.IsUnsaved() && before.Saved() == now.Saved() {
		return
	}
	v := s.Saver
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ahead += oneIf(now.IsAhead()) - oneIf(before.IsAhead())
	if e.unsaved != nil && (!now.IsUnsaved() || before.Saved() != now.Saved()) {
		v.unsaved.Remove(e.unsaved)
		e.unsaved = nil
	}
	if e.unsaved == nil && now.IsUnsaved() {
		e.unsaved = v.unsaved.PushBack(v.now())
	}
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
