package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Stream is a topic subscriber that isn't an actor, so the directory has to notify it when the node
// stops. Its methods are called without the directory's lock, and must not block.
type Stream interface {
	// End notifies the stream that no more publications will arrive, because of cause.
	End(cause error)
	// Interrupt notifies the stream that publications may have been lost, for the reason why.
	Interrupt(why string)
}

// streams holds this node's streams, and what they have received from other nodes; see tally.go.
type streams struct {
	open    set[Stream]
	topicOf map[Stream]*topicStreams
	// byKey and bySubscription hold the topics that have streams.
	byKey            map[Key]*topicStreams
	bySubscription   map[uint64]*topicStreams
	lastSubscription uint64
	publishers       map[uint64]*publisher // by UID
	ended            error                 // reason why the node has stopped; nil while it runs
}

// topicStreams holds the streams of one topic.
type topicStreams struct {
	key          Key // in the form that other nodes see
	subscription uint64
	open         set[Stream]
}

// publisher is another node that may have publications for this node's streams.
type publisher struct {
	arrived map[uint64]*arrivals // by the number of the subscription
	// mayHaveLeft is set if the node was leaving, or may have left unseen. It then owes a final tally
	// for each entry of arrived. Any other node that disappears has crashed or was downed.
	mayHaveLeft bool
	// absentSince is when the node was first found not to be a member. It is zero for a member.
	absentSince time.Time
}

// OpenStream subscribes the stream s to topic. ref is the ref through which s receives
// publications. OpenStream fails if the node has stopped.
func (d *Directory) OpenStream(topic Key, ref actor.PID, s Stream) error {
	d.reportUnreplicated(topic)
	d.mu.Lock()
	defer d.unlock()
	all := &d.streams
	if all.ended != nil {
		return all.ended
	}
	d.addLocal(topic, ref, false)
	e := d.find(topic)
	e.streams.add(ref)
	// The entry's key is the one that other nodes know, even if the type has got a wire name since.
	key := e.key
	key.Type = key.Type.portable()
	t := all.byKey[key]
	if t == nil {
		all.lastSubscription++
		t = &topicStreams{key: key, subscription: all.lastSubscription}
		all.byKey[key], all.bySubscription[t.subscription] = t, t
		d.recordStreams(t, true)
	}
	t.open.add(s)
	all.open.add(s)
	all.topicOf[s] = t
	return nil
}

// CloseStream undoes [Directory.OpenStream].
func (d *Directory) CloseStream(topic Key, ref actor.PID, s Stream) {
	d.mu.Lock()
	defer d.unlock()
	all := &d.streams
	if !all.open.remove(s) {
		return
	}
	t := all.topicOf[s]
	delete(all.topicOf, s)
	t.open.remove(s)
	if t.open.size == 0 {
		delete(all.byKey, t.key)
		delete(all.bySubscription, t.subscription)
		for _, p := range all.publishers { //det:ok each is changed alone
			delete(p.arrived, t.subscription)
		}
		d.recordStreams(t, false)
	}
	if e := d.find(topic); e != nil {
		d.removeLocal(e, ref)
	}
}

func (d *Directory) recordStreams(t *topicStreams, add bool) {
	if r := &d.replication; r.replicator != nil {
		r.changes = append(r.changes, Change{Key: &t.key, Add: add, Subscription: t.subscription})
	}
}

// CheckTallies ends the streams that have missed some of the publications which the node with the
// UID publisher has counted.
func (d *Directory) CheckTallies(publisher uint64, tallies []Tally) {
	for _, t := range tallies {
		d.checkStamp(&Stamp{Publisher: publisher, Tally: t})
	}
}

// checkStamp ends the streams to which s refers if it reveals a loss, and returns their topic. known
// is false if the streams that s was meant for have ended.
func (d *Directory) checkStamp(s *Stamp) (topic Key, known bool) {
	d.mu.Lock()
	t := d.streams.bySubscription[s.Subscription]
	if t == nil {
		d.mu.Unlock()
		return topic, false
	}
	arrived, missed := d.streams.arrivalsOf(s.Publisher, s.Subscription), false
	known = !arrived.isPast(s)
	*arrived, missed = arrived.step(s)
	if !missed {
		d.mu.Unlock()
		return t.key, known
	}
	missing, from := t.open.all(), d.replication.members.Nodes[s.Publisher].Addr
	d.mu.Unlock()
	interrupt(missing, "a publication from "+cmp.Or(from, "another node")+" hasn't arrived")
	return t.key, known
}

func (all *streams) publisherOf(uid uint64) *publisher {
	p := all.publishers[uid]
	if p == nil {
		p = &publisher{arrived: map[uint64]*arrivals{}}
		all.publishers[uid] = p
	}
	return p
}

func (all *streams) arrivalsOf(uid, subscription uint64) *arrivals {
	p := all.publisherOf(uid)
	a := p.arrived[subscription]
	if a == nil {
		a = &arrivals{}
		p.arrived[subscription] = a
	}
	return a
}

// checkUncounted decides about a publication to topic that has no stamp for the topic's current
// streams. Losses before it can't be detected, so the streams don't receive it. missing holds the
// streams that must end.
func (all *streams) checkUncounted(topic Key, relayKey string) (withhold bool, missing []Stream) {
	t := all.byKey[topic]
	if t == nil {
		return false, nil
	}
	// If the publisher knows of the streams by now, this publication has begun before it did. It was
	// then either concurrent with their opening, or the publisher reports it as lost.
	if all.isCountedBy(publisherOf(relayKey), t) {
		return true, nil
	}
	return true, t.open.all()
}

// isCountedBy reports whether the node uid is known to count its publications for the streams t.
func (all *streams) isCountedBy(uid uint64, t *topicStreams) bool {
	p := all.publishers[uid]
	return p != nil && p.arrived[t.subscription] != nil && p.arrived[t.subscription].Series != 0
}

// CheckLateTopics ends the streams of the given topics of which the node with the UID publisher
// hasn't learned. That node has published to them while it was leaving, when a new stream no longer
// waits for it.
func (d *Directory) CheckLateTopics(publisher uint64, topics NameFilter) {
	var missing []Stream
	d.mu.Lock()
	all := &d.streams
	for _, subscription := range slices.Sorted(maps.Keys(all.bySubscription)) {
		if t := all.bySubscription[subscription]; topics.mayContain(t.key.Name) && !all.isCountedBy(publisher, t) {
			missing = append(missing, t.open.all()...)
		}
	}
	d.mu.Unlock()
	interrupt(missing, "a node has published while it was leaving, and didn't know of this stream")
}

// NoteLeaving makes the streams of which the leaving node uid knows end if it disappears without its
// final tallies.
func (d *Directory) NoteLeaving(uid uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.streams.publisherOf(uid).mayHaveLeft = true
}

// NoteCutOff is like [Directory.NoteLeaving], for a node whose zone is unreachable. It covers all current
// streams, because that node may publish and leave without ever learning of them.
func (d *Directory) NoteCutOff(uid uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.streams.publisherOf(uid).mayHaveLeft = true
	for subscription := range d.streams.bySubscription { //det:ok a set
		d.streams.arrivalsOf(uid, subscription)
	}
}

// ForgetPublishers forgets the publishing nodes that haven't been members for the time grace. It
// ends the streams of the topics for which such a node hasn't sent its final tally. After a crash, that
// concerns only the topics to which the node is known to have published, so that not all readers in the
// cluster reload their state at once. isMember is called with the directory's lock held.
func (d *Directory) ForgetPublishers(grace time.Duration, isMember func(uid uint64) bool) {
	var missing []Stream
	now := d.sys.Clock().Now()
	d.mu.Lock()
	for _, uid := range slices.Sorted(maps.Keys(d.streams.publishers)) {
		switch p := d.streams.publishers[uid]; {
		case isMember(uid):
			p.absentSince = time.Time{}
		case p.absentSince.IsZero():
			p.absentSince = now
		case now.Sub(p.absentSince) >= grace:
			delete(d.streams.publishers, uid)
			for _, subscription := range slices.Sorted(maps.Keys(p.arrived)) {
				if a := p.arrived[subscription]; !a.Final && (p.mayHaveLeft || a.Counts != [Slots]uint64{}) {
					missing = append(missing, d.streams.bySubscription[subscription].open.all()...)
				}
			}
		}
	}
	d.mu.Unlock()
	interrupt(missing, "a node has gone without reporting its last publications, so they may be lost; it has crashed, was downed, or has stopped while its connection was broken or slow")
}

func interrupt(streams []Stream, why string) {
	for _, s := range streams {
		s.Interrupt(why)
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

var errUnconfirmed = errors.New("a reachable member hasn't confirmed the subscription")

// Announce waits until all reachable members know of the stream s, for at most
// startupWait. It opens woken when it is done; the caller may open woken earlier to end the wait.
func (d *Directory) Announce(ctx context.Context, s Stream, woken *actor.Latch) error {
	d.mu.Lock()
	replicator, t := d.replication.replicator, d.streams.topicOf[s]
	d.mu.Unlock()
	if replicator == nil || t == nil {
		return nil
	}
	defer woken.Open() // lets the replicator discard this waiter
	var expired actor.Latch
	timer := d.sys.Clock().AfterFunc(startupWait, func() {
		expired.Open()
		woken.Open()
	})
	defer timer.Stop()
	replicator.Announce(t.key, t.subscription, woken)
	err := d.sys.Wait(ctx, woken)
	if err == nil && !expired.IsOpen() {
		return nil
	}
	return fmt.Errorf("%w: %w", cmp.Or(err, actor.ErrTimeout), cmp.Or(d.WhyStarting(), errUnconfirmed))
}
