package directory

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
)

// The messages that package pubsub sends to a receptionist that the program has chosen.
type (
	// Publish publishes Message to the topic whose text is Key.
	Publish struct {
		Key     string
		Message any
	}
	// Count asks who hears a topic. The answer is a [Counted].
	Count struct{ Key string }
	// CountAll asks for the number of topics with subscribers. The answer is an int.
	CountAll struct{}
)

// Messages of a directory to its receptionist.
type (
	workDue     struct{}
	listingsDue struct{}
	barrier     struct{} // is its own answer
)

// work is what the receptionist actor has to do for the directory.
type work struct {
	watches  set[actor.PID] // actors to watch or unwatch
	notices  []notice
	listened set[*entry]   // entries with listeners
	outdated set[*entry]   // those whose listings wait for the timer
	delay    time.Duration // of the timer
	timerSet bool
	woken    bool // a workDue is on its way
}

// wake reports whether the receptionist has to be woken.
func (w *work) wake() bool {
	if w.woken || w.watches.size+len(w.notices) == 0 && (w.outdated.size == 0 || w.timerSet) {
		return false
	}
	w.woken = true
	return true
}

// ServedBy names the receptionist. That actor has to call [Directory.Start], [Directory.Receive]
// and [Directory.Stop].
func (d *Directory) ServedBy(receptionist actor.PID) {
	d.receptionist.CompareAndSwap(nil, &receptionist)
}

// Start renews the watches and the timer, which a restart of the receptionist ends.
func (d *Directory) Start(ctx *actor.Context) {
	d.ServedBy(ctx.Self())
	d.mu.Lock()
	defer d.unlock()
	for who := range d.byActor { //det:ok it is empty unless the receptionist has failed
		d.work.watches.add(who)
	}
	d.work.timerSet, d.work.woken = false, false
}

// Stop sends the messages that still wait for other nodes, or makes them dead letters. It
// ends the streams.
func (d *Directory) Stop() {
	d.release(false)
	d.endStreams(actor.ErrStopped)
}

// Receive handles a message of the receptionist, and reports whether it was one for the directory.
func (d *Directory) Receive(ctx *actor.Context) bool {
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
	case Publish:
		d.Broadcast(ParseText(m.Key), access.Turn(ctx).Carry(m.Message), asker.Peek(ctx))
	case Count:
		ctx.Reply(d.count(ParseText(m.Key)))
	case CountAll:
		ctx.Reply(d.countTopics())
	default:
		return false
	}
	return true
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
