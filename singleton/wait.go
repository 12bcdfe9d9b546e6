package singleton

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// diagnosis says why messages to a singleton wait on this node. The manager's turn updates it; asks
// that have timed out read it.
type diagnosis struct{ current atomic.Pointer[waitCause] }

// waitCause is the cause of a wait, or else the ref to which the proxy passes its messages.
type waitCause struct {
	next  actor.PID
	cause error
}

// DelayCause returns why messages wait on this node, or nil.
func (d *diagnosis) DelayCause() error { return cmp.Or(d.current.Load(), &waitCause{}).cause }

// NextHop returns the ref to which the proxy passes its messages, or zero.
func (d *diagnosis) NextHop() actor.PID { return cmp.Or(d.current.Load(), &waitCause{}).next }

// update finds the cause. obstacle is what keeps the instance from starting on this node, or nil.
func (d *diagnosis) update(sys *actor.System, p *proxy, obstacle error) {
	if !p.located() && len(p.buffer) == 0 {
		d.current.Store(nil)
		return
	}
	var w waitCause
	host, _ := p.core.Location()
	oldest, found := p.core.Roster.Oldest()
	switch {
	case p.located() && host != p.core.Self:
		w.next = managerAt(sys, host, p.name)
	case p.located() && len(p.buffer) == 0:
		w.next = p.life.pid
	case p.life != nil:
		w.cause = errors.New("the instance is still starting, or is stopping")
	case obstacle != nil && p.core.Oldest():
		w.cause = obstacle
	case p.core.Roster.Status(p.core.Self) == membership.Removed:
		w.cause = errors.New("this node is in no cluster")
	case !found:
		w.cause = fmt.Errorf("no member with the role %q is Up", p.core.Role)
	default:
		w.cause = fmt.Errorf("the instance hasn't been found: it is moving, its node has died, or the oldest member of the role %q, %s, "+
			"hasn't started the singleton; set Role to keep it off such members", p.core.Role, oldest.Addr)
	}
	if w.cause != nil {
		w.cause = fmt.Errorf("singleton %q: %v", p.name, w.cause) // as text: it isn't the outcome of the request
	}
	d.current.Store(&w)
}
