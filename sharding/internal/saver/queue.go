package saver

import "time"

// callsMax limits the loads of one type that are in progress on a host, and separately its saves.
const callsMax = 256

// queue holds the entries that wait for a call of the store. The saver's lock guards it.
type queue struct {
	first, others []*entry
	// takesTurns gives the others every second call. Otherwise they wait until first is empty.
	takesTurns  bool
	servedFirst bool      // whether the latest entry came from first
	calls       int       // in progress
	admittedAt  time.Time // when the latest of them began
}

// take returns the entry whose call may begin now, or nil.
func (q *queue) take() *entry {
	if q.calls == callsMax || len(q.first)+len(q.others) == 0 {
		return nil
	}
	q.servedFirst = len(q.others) == 0 || len(q.first) > 0 && !(q.takesTurns && q.servedFirst)
	from := &q.others
	if q.servedFirst {
		from = &q.first
	}
	e := (*from)[0]
	(*from)[0], *from = nil, (*from)[1:]
	q.calls++
	return e
}

// enqueue has e.call called when the store can take another call. The caller must hold the lock of e's shard.
func (v *Saver) enqueue(e *entry, isFirst bool) {
	q := &v.loads
	if e.life.HasVersion() {
		q = &v.saves
	}
	v.mu.Lock()
	if isFirst {
		q.first = append(q.first, e)
	} else {
		q.others = append(q.others, e)
	}
	v.unlockAndAdmit(q)
}

// unlockAndAdmit begins the next call of q, if there is room for it. The caller must hold the saver's lock.
func (v *Saver) unlockAndAdmit(q *queue) {
	e := q.take()
	if e == nil {
		v.mu.Unlock()
		return
	}
	q.admittedAt = v.now()
	v.mu.Unlock()
	v.sys.Executor().Go(func() {
		defer func() { // also if the program's store calls runtime.Goexit
			v.mu.Lock()
			q.calls--
			v.unlockAndAdmit(q)
		}()
		e.call()
	})
}
