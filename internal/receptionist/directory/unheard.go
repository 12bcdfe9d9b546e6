package directory

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// unheard counts the publications to topics without subscribers. Such publications are normal, for
// example updates for a page that nobody has open, so the system doesn't count them as lost.
type unheard struct {
	count atomic.Uint64
	// to is the recipient named in the DeadLetter event of a publication to a topic without
	// subscribers.
	to actor.PID
}

// Unheard returns the number of publications that had no subscriber.
func (d *Directory) Unheard() uint64 { return d.unheard.count.Load() }

// IsUnheard reports whether letter describes a publication to a topic without subscribers.
func (d *Directory) IsUnheard(letter actor.DeadLetter) bool { return letter.To == d.unheard.to }

// noteUnheard counts msg as a publication to a topic without subscribers, publishes a DeadLetter
// event for it, and returns true. It does nothing and returns false if the key isn't a topic, or if
// the topic has subscribers, even unreachable ones.
func (d *Directory) noteUnheard(topic Key, msg any, sender actor.PID) bool {
	if topic.Kind != Topic || d.hasSubscribers(topic) {
		return false
	}
	d.unheard.count.Add(1)
	msg, _ = wire.Split(msg)
	switch msg.(type) {
	case actor.DeadLetter, actor.Unhandled: // a program that publishes these events would loop
	default:
		d.sys.Publish(actor.DeadLetter{Message: msg, From: sender, To: d.unheard.to, Reason: actor.DropNoRecipient})
	}
	return true
}

// hasSubscribers reports whether a topic has subscribers on any member, reachable or not.
func (d *Directory) hasSubscribers(topic Key) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	subscribed := func(key Key) bool {
		for e := range d.matching(key) {
			if e.local.size+len(e.durable) > 0 {
				return true
			}
			for _, r := range e.remote {
				if _, member := d.replication.members.Nodes[r.node.UID]; member {
					return true
				}
			}
		}
		return false
	}
	for group := range d.groupsOf(topic) {
		if subscribed(group) {
			return true
		}
	}
	return subscribed(topic)
}
