package simtest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Instances checks that there is one instance at a time of each entity or singleton.
// Call Began and Ended for each instance. A crash ends all instances of its
// process, without a call of Ended.
//
//   - if Strict, there is never more than one instance
//   - no two processes have the same epoch; if Strict, epochs never go back
//   - a process that knows that it is out of the cluster soon stops starting instances
//
// [Writes] checks that of two instances only one can write.
type Instances struct {
	w       *World
	what    string
	members *Membership
	// Strict is for worlds whose only faults are crashes and broken connections. In
	// others, a partition or a pause can hide an instance, and a second one may start.
	Strict bool
	// About, if not nil, returns the words by which messages and actor paths name an id.
	// The report of a failing seed uses it. Default: the id itself.
	About func(id string) []string
	// Most is the largest number of instances of one id at the same time.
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

// mark is the newest epoch of an id, and the process that had it.
type mark struct {
	epoch actor.Epoch
	uid   uint64
}

// stopBound is how long a process may continue after it has learned that it is out.
const stopBound = 3 * time.Second

// NewInstances returns a checker for one kind of instance, and adds it to the world. Members
// may be nil.
func NewInstances(w *World, what string, members *Membership) *Instances {
	l := &Instances{w: w, what: what, members: members, ids: map[string][]instance{}, new: map[string]mark{}}
	w.Watch(l)
	return l
}

// Name implements Checker.
func (l *Instances) Name() string { return "one instance of each " + l.what }

// Check implements Checker.
func (l *Instances) Check(*World) error { return l.err }

// Began reports that an instance of id has started on n.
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

// Acts reports that an instance of id does something. Call it where a lease protects the
// instances: then an old one never acts after a newer one has begun, whatever the faults are.
func (l *Instances) Acts(n *Node, id string, epoch actor.Epoch) {
	if p := n.running(); !p.dead && epoch.Older(l.new[id].epoch) {
		l.broken(id, "%s %s acts on %v under epoch %v, although another one has begun under %v", l.what, id, n, epoch, l.new[id].epoch)
	}
}

// Ended reports that the oldest instance of id on n has stopped.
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
