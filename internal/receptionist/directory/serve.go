package directory

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// Messages that a directory sends to its receptionist actor.
type (
	workDue     struct{}
	listingsDue struct{}
	barrier     struct{} // echoed to the asker once earlier messages are handled
)

// work holds the pending tasks of the receptionist actor: watches to update and listings to send.
type work struct {
	watches set[actor.PID] // actors to watch or unwatch
	notices []notice
	// listened holds the entries of the service keys whose changes some actor has subscribed to.
	listened set[*entry]
	// outdated holds the entries of the changed service keys whose subscribers have yet to receive
	// the new list of actors. That list is delayed, to combine several changes.
	outdated set[*entry]
	// delay is how long to collect changes of registrations before notifying subscribers.
	delay    time.Duration
	timerSet bool
	woken    bool // whether a workDue message is pending
}

// wake reports whether the caller must send workDue to the receptionist, because there are pending
// tasks and no such message is on its way. It then records the message as sent.
func (w *work) wake() bool {
	if w.woken || w.watches.size+len(w.notices) == 0 && (w.outdated.size == 0 || w.timerSet) {
		return false
	}
	w.woken = true
	return true
}

// receptionist is the actor that watches registered actors and notifies subscribers on behalf of
// its directory.
type receptionist struct{ d *Directory }

// startReceptionist starts the receptionist. The extension makes concurrent callers wait for the
// first one, so that there is only one such actor.
func (d *Directory) startReceptionist(sys *actor.System) error {
	_, err := actor.Extension(sys, func(sys *actor.System) (receptionist, error) {
		pid, err := access.Spawner(sys).Spawn("receptionist", func() actor.Actor { return receptionist{d} })
		if err == nil {
			d.servedBy(pid)
		}
		return receptionist{d}, err
	})
	return err
}

// servedBy sets the directory's receptionist actor, unless it already has one.
func (d *Directory) servedBy(receptionist actor.PID) {
	d.receptionist.CompareAndSwap(nil, &receptionist)
}

// PreStart restores the watches and the timer, which are lost in a restart.
func (r receptionist) PreStart(ctx *actor.Context) error {
	d := r.d
	d.servedBy(ctx.Self())
	d.mu.Lock()
	defer d.unlock()
	for who := range d.byActor { //det:ok it is empty unless the receptionist has failed
		d.work.watches.add(who)
	}
	d.work.timerSet, d.work.woken = false, false
	return nil
}

// PostStop sends the messages that were waiting for the registrations of other nodes, or drops them
// as dead letters, and closes all streams.
func (r receptionist) PostStop(*actor.Context) {
	r.d.release(false)
	r.d.endStreams(actor.ErrStopped)
}

func (r receptionist) Receive(ctx *actor.Context) {
	d := r.d
	switch m := ctx.Message().(type) {
	case workDue:
		d.doWork(ctx)
	case listingsDue:
		d.announceOutdated()
	case releaseDue:
		d.release(m.synchronized)
	case barrier:
		ctx.Reply(m)
	case actor.Terminated:
		d.terminated(m.Ref)
	default:
		ctx.Unhandled()
	}
}

func (d *Directory) doWork(ctx *actor.Context) {
	d.mu.Lock()
	w := &d.work
	refs, notices, delay := w.watches.all(), w.notices, w.delay
	inUse := make([]bool, len(refs))
	for i, ref := range refs {
		inUse[i] = d.byActor[ref] != nil
	}
	setTimer := w.outdated.size > 0 && !w.timerSet
	w.watches, w.notices, w.woken, w.timerSet = set[actor.PID]{}, nil, false, w.timerSet || setTimer
	d.mu.Unlock()

	for i, ref := range refs {
		if inUse[i] {
			ctx.Watch(ref)
		} else {
			ctx.Unwatch(ref)
		}
	}
	if setTimer {
		ctx.After(delay, listingsDue{})
	}
	for _, n := range notices {
		d.sendListing(n, ctx.Self())
	}
}

// Receptionist returns the receptionist actor of a directory that [Open] has returned.
func (d *Directory) Receptionist() actor.PID { return *d.receptionist.Load() }
