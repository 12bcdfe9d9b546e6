package fencing

import "github.com/troupe-go/troupe/actor"

// fence is the state of one named resource in a [Memory]: the newest epoch seen, and the number of
// running calls.
type fence struct {
	newest  actor.Epoch
	current int // running calls under the newest epoch
	older   int // running calls whose epoch has since been superseded
	// ended is closed when the last running call with a superseded epoch returns. It is nil if no
	// call has had to wait for that.
	ended chan struct{}
}

// enter tries to start a call with the given epoch. ok is false if the epoch is too old. Otherwise,
// if wait is nil, the call may run and must finish with leave. If wait isn't nil, calls with older
// epochs are still running, and the caller must try again after wait is closed.
func (f *fence) enter(epoch actor.Epoch) (wait <-chan struct{}, ok bool) {
	if epoch.Older(f.newest) {
		return nil, false
	}
	if f.newest.Older(epoch) {
		// From here on older calls are refused, even if this one gives up waiting.
		f.newest, f.older, f.current = epoch, f.older+f.current, 0
	}
	if f.older == 0 {
		f.current++
		return nil, true
	}
	if f.ended == nil {
		f.ended = make(chan struct{})
	}
	return f.ended, true
}

// leave records that a call that was started with enter has finished. If it was the last call with
// a superseded epoch, leave wakes the waiting calls.
func (f *fence) leave(epoch actor.Epoch) {
	if epoch == f.newest {
		f.current--
		return
	}
	f.older--
	if f.older == 0 && f.ended != nil {
		close(f.ended)
		f.ended = nil
	}
}
