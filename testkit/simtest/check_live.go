package simtest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Instances is a [Checker] that tracks the running instances of entities or singletons. Call Began
// when an instance starts, and Ended when it stops. A crash ends all instances of its process
// without a call of Ended. The checker verifies that:
//
//   - if Strict is set, no id ever has more than one instance
//   - no two processes run an id under the same epoch; if Strict is set, epochs never decrease
//   - a process stops starting instances soon after it learns that it is no longer a member
//
// Use [Writes] to check that only one of two simultaneous instances can write.
type Instances struct {
	w       *World
	what    string
	members *Membership
	// Strict makes two simultaneous instances of an id, or a decreasing epoch, fail the seed. Set
	// it only if the world's faults are limited to crashes and broken connections. A partition or a
	// pause can hide a running instance, so that a second one legitimately starts.
	Strict bool
	// About, if not nil, returns the strings that identify id in messages and actor paths. The
	// failure report uses them to select the relevant steps. Default: the id itself.
	About func(id string) []string
	// Most is the largest number of simultaneous instances that the checker has observed for any
	// id.
	Most int

	ids map[string][]instance
	new map[string]mark
	err error
}

type instance struct {
	p     *process
	epoch actor.Epoch
	since time.Duration
}

// mark holds the newest epoch seen for an entity or singleton, and the UID of the process that ran
// it under that epoch.
type mark struct {
	epoch actor.Epoch
	uid   uint64
}

// stopBound is how long a process may still start instances after it has learned that it is no
// longer a cluster member.
const stopBound = 3 * time.Second

// NewInstances creates an [Instances] checker and adds it to w. what names the kind of instance in
// failure messages. members may be nil, which disables the check for instances that start on former
// members.
func NewInstances(w *World, what string, members *Membership) *Instances {
	l := &Instances{w: w, what: what, members: members, ids: map[string][]instance{}, new: map[string]mark{}}
	w.Watch(l)
	return l
}

// Name implements Checker.
func (l *Instances) Name() string { return "one instance of each " + l.what }

// Check implements Checker.
func (l *Instances) Check(*World) error { return l.err }

// Began records that an instance of id has started on n under the given epoch. The seed fails if
// this start breaks one of the rules listed at [Instances].
func (l *Instances) Began(n *Node, id string, epoch actor.Epoch) {
	p := n.running()
	if p.dead {
		return
	}
	here := l.living(id)
	if l.members != nil {
		if since := l.members.EndedFor(n); since > stopBound {
			l.broken(id, "MB-10: %s %s begins on %v, which has known for %v that it is out", l.what, id, n, since)
		}
	}
	last, known := l.new[id]
	if l.Strict && known && epoch.Older(last.epoch) {
		l.broken(id, "%s %s begins on %v under epoch %v, it has lived under %v", l.what, id, n, epoch, last.epoch)
	}
	if known && epoch == last.epoch && last.uid != p.uid && !epoch.IsZero() {
		l.broken(id, "epoch %v of %s %s was granted to two processes, now %v", epoch, l.what, id, n)
	}
	if !known || last.epoch.Older(epoch) {
		l.new[id] = mark{epoch, p.uid}
	}
	here = append(here, instance{p: p, epoch: epoch, since: l.w.Elapsed()})
	l.ids[id] = here
	l.Most = max(l.Most, len(here))
	if l.Strict && len(here) > 1 {
		l.broken(id, "%s", l.several(id, here))
	}
}

// Acts records that the instance of id with the given epoch performs an action on n. The seed fails
// if an instance with a newer epoch has already started. Call Acts only for instances that are
// protected by a lease, which must prevent this under any faults.
func (l *Instances) Acts(n *Node, id string, epoch actor.Epoch) {
	if p := n.running(); !p.dead && epoch.Older(l.new[id].epoch) {
		l.broken(id, "%s %s acts on %v under epoch %v, although another one has begun under %v", l.what, id, n, epoch, l.new[id].epoch)
	}
}

// Ended records that the oldest instance of id on n has stopped.
func (l *Instances) Ended(n *Node, id string) {
	p := n.running()
	if p.dead {
		return
	}
	here := l.living(id)
	for i, x := range here {
		if x.p == p {
			l.ids[id] = slices.Delete(here, i, i+1)
			return
		}
	}
}

// living returns the instances of id on living processes.
func (l *Instances) living(id string) []instance {
	here := slices.DeleteFunc(l.ids[id], func(x instance) bool { return x.p.dead })
	l.ids[id] = here
	return here
}

func (l *Instances) broken(id, format string, args ...any) {
	if l.err == nil {
		about := []string{id}
		if l.About != nil {
			about = l.About(id)
		}
		l.err = violation(about, format, args...)
	}
}

func (l *Instances) several(id string, here []instance) string {
	s := fmt.Sprintf("%d instances of %s %s:", len(here), l.what, id)
	for _, x := range here {
		s += fmt.Sprintf(" on %v under epoch %v since %v;", x.p.node, x.epoch, x.since)
	}
	return s
}

// Single returns the condition that no id has more than one instance.
func (l *Instances) Single() Cond {
	return func() string {
		for _, id := range slices.Sorted(maps.Keys(l.ids)) {
			if here := l.living(id); len(here) > 1 {
				return l.several(id, here)
			}
		}
		return ""
	}
}

// Count returns the number of instances on all nodes.
func (l *Instances) Count() (n int) {
	for id := range l.ids {
		n += len(l.living(id))
	}
	return n
}
