package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

// Stream is a topic subscriber that isn't an actor, so the directory has to notify it when the node
// stops. Its methods are called without the directory's lock, and must not block.
type Stream interface {
	// End notifies the stream that no more publications will arrive, because of cause.
	End(cause error)
	// Interrupt notifies the stream that publications from member may have been lost.
	Interrupt(member string)
}

type streams struct {
	open  set[Stream]
	ended error // reason why the node has stopped; nil while it runs
}

// OpenStream subscribes the stream s to topic. ref is the ref through which s receives
// publications. OpenStream fails if the node has stopped.
func (d *Directory) OpenStream(topic Key, ref actor.PID, s Stream) error {
	d.reportUnreplicated(topic)
	d.mu.Lock()
	defer d.unlock()
	if d.streams.ended == nil {
		d.streams.open.add(s)
		d.addLocal(topic, ref, false)
	}
	return d.streams.ended
}

// CloseStream undoes [Directory.OpenStream].
func (d *Directory) CloseStream(topic Key, ref actor.PID, s Stream) {
	d.mu.Lock()
	defer d.unlock()
	if e := d.find(topic); d.streams.open.remove(s) && e != nil {
		d.removeLocal(e, ref)
	}
}

// endStreams ends all streams with an error that matches the cause and actor.ErrStopped.
func (d *Directory) endStreams(cause error) {
	if !errors.Is(cause, actor.ErrStopped) {
		cause = fmt.Errorf("%w: %w", actor.ErrStopped, cause)
	}
	d.mu.Lock()
	d.streams.ended = cmp.Or(d.streams.ended, cause)
	all := d.streams.open.all()
	d.mu.Unlock()
	for _, s := range all {
		s.End(cause)
	}
}

// Interrupt notifies all streams that member was cut off and is reachable again, so that some of
// its publications may have been lost.
func (d *Directory) Interrupt(member string) {
	d.mu.Lock()
	all := d.streams.open.all()
	d.mu.Unlock()
	for _, s := range all {
		s.Interrupt(member)
	}
}

var errUnconfirmed = errors.New("a reachable member hasn't confirmed the subscription")

// Announce waits until all reachable members know that this node subscribes to topic, for at most
// startupWait. It opens woken when it is done; the caller may open woken earlier to end the wait.
func (d *Directory) Announce(ctx context.Context, topic Key, woken *actor.Latch) error {
	d.mu.Lock()
	replicator, e := d.replication.replicator, d.find(topic)
	d.mu.Unlock()
	if replicator == nil || e == nil {
		return nil
	}
	defer woken.Open() // lets the replicator discard this waiter
	var expired actor.Latch
	timer := d.sys.Clock().AfterFunc(startupWait, func() {
		expired.Open()
		woken.Open()
	})
	defer timer.Stop()
	replicator.Announce(e.key, woken)
	err := d.sys.Wait(ctx, woken)
	if err == nil && !expired.IsOpen() {
		return nil
	}
	return fmt.Errorf("%w: %w", cmp.Or(err, actor.ErrTimeout), cmp.Or(d.WhyStarting(), errUnconfirmed))
}
