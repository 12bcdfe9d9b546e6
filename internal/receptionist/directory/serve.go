package directory

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// The messages that package pubsub sends if the program has installed its own receptionist.
type (
	// Publish publishes Message to a topic. Key is the topic's [Key.Text].
	Publish struct {
		Key     string
		Message any
	}
	// Count asks for the number of a topic's subscribers. The reply is a [Counted].
	Count struct{ Key string }
	// CountAll asks for the number of topics with subscribers. The answer is an int.
	CountAll struct{}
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

// ServedBy sets the directory's receptionist actor, unless it already has one. That actor must call
// [Directory.Start], [Directory.Receive] and [Directory.Stop].
func (d *Directory) ServedBy(receptionist actor.PID) {
	d.receptionist.CompareAndSwap(nil, &receptionist)
}

// Start must be called when the receptionist actor starts or restarts. It restores the watches and
// the timer, which are lost in a restart.
func (d *Directory) Start(ctx *actor.Context) {
	d.ServedBy(ctx.Self())
	d.mu.Lock()
	defer d.unlock()
	for who := range d.byActor { //det:ok it is empty unless the receptionist has failed
		d.work.watches.add(who)
	}
	d.work.timerSet, d.work.woken = false, false
}

// Stop must be called when the receptionist actor stops. It sends the messages that were waiting
// for the registrations of other nodes, or drops them as dead letters, and closes all streams.
func (d *Directory) Stop() {
	d.release(false)
	d.endStreams(actor.ErrStopped)
}

// Receive handles the receptionist actor's current message if it is meant for the directory, and
// reports whether it was.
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
		d.Broadcast(ParseText(m.Key), access.Turn(ctx).Carry(m.Message), ref.PeekSender(ctx))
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
