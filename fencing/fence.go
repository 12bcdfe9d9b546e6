package fencing

import "github.com/troupe-go/troupe/actor"

// fence is what [Memory] knows about one name: the newest epoch, and the calls that are
// running.
type fence struct {
	newest  actor.Epoch
	current int           // running calls under the newest epoch
	older   int           // running calls under older ones
	ended   chan struct{} // closed when older drops to 0; nil if nobody waits for that
}

// admit admits a call unless it returns a channel. In that case older calls are running:
// try again once the channel is closed. ok is false if the epoch is too old.
func (f *fence) admit(epoch actor.Epoch) (wait <-chan struct{}, ok bool) {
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

// leave ends a call that was admitted.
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
