package singleton

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// diagnosis records why messages to a singleton are waiting on this node. The manager updates it,
// and asks that time out read it to explain their error.
type diagnosis struct{ current atomic.Pointer[waitCause] }

// waitCause holds either the reason why the proxy is buffering messages (cause), or the ref to
// which it is forwarding them (next).
type waitCause struct {
	next  actor.PID
	cause error
}

// Explain returns the reason why messages are waiting on this node or, if they aren't, the ref to
// which the proxy forwards them.
func (d *diagnosis) Explain(any) ref.Explanation {
	w := cmp.Or(d.current.Load(), &waitCause{})
	return ref.Explained(w.next, w.cause)
}

// update records why p is buffering messages, or where it forwards them. obstacle is the error that
// prevents the instance from starting on this node, or nil.
func (d *diagnosis) update(sys *actor.System, p *proxy, obstacle error) {
	if !p.located() && !p.isNeeded() {
		d.current.Store(nil)
		return
	}
	var w waitCause
	host, _ := p.core.Location()
	switch {
	case p.located() && host != p.core.Self:
		w.next = managerAt(sys, host, p.name)
	case p.located() && p.buffer.Len() == 0:
		w.next = p.life.pid
	case p.life != nil:
		w.cause = errors.New("the instance is still starting, or is stopping")
	default:
		w.cause = whyMissing(p, obstacle)
	}
	if w.cause != nil {
		// The cause isn't wrapped: it only explains the delay, and errors.Is must not mistake it
		// for the outcome of the request.
		w.cause = fmt.Errorf("singleton %q: %v", p.name, w.cause)
	}
	d.current.Store(&w)
}

func whyMissing(p *proxy, obstacle error) error {
	oldest, found := p.core.Roster.Oldest()
	switch {
	case obstacle != nil && p.core.Oldest():
		return obstacle
	case p.core.Roster.Status(p.core.Self) == membership.Removed:
		return errors.New("this node is in no cluster")
	case !found:
		return fmt.Errorf("no member with the role %q is Up", p.core.Role)
	}
	return fmt.Errorf("the instance hasn't been found: it is moving, its node has died, or the oldest member of the role %q, %s, "+
		"hasn't started the singleton; if that member never does, set Role to keep it off such members", p.core.Role, oldest.Addr)
}

// missingFor is how long a proxy may look for the instance before the doctor reports it. With the
// default settings, a hand-over takes less.
const missingFor = 10 * time.Second

// absence reports to the doctor when the proxy has been unable to locate the instance for
// missingFor. It is used only during the manager's turn.
type absence struct {
	// since is the tick at which messages or lookups were first seen waiting for the instance to be
	// located. It is zero while none are waiting, this node isn't Up, or no member of the role is
	// Up.
	since    time.Time
	reported bool
}

// update reports the instance as missing, or withdraws the report. It is called at each tick. It
// reports nothing if no member has the singleton's role, because the doctor has a separate rule for
// that.
func (a *absence) update(ctx *actor.Context, p *proxy, obstacle error) {
	_, found := p.core.Roster.Oldest()
	switch {
	case p.located() || !p.isNeeded() && len(p.lookups) == 0 || !found || !p.core.Roster.Self().Status.IsUp():
		a.end(ctx, p.name)
	case a.since.IsZero():
		a.since = ctx.Now()
	case ctx.Now().Sub(a.since) >= missingFor:
		a.reported = true
		component.FaultsOf(ctx.System()).Set(component.SingletonMissing, p.name, whyMissing(p, obstacle))
	}
}

func (a *absence) end(ctx *actor.Context, name string) {
	if a.reported {
		component.FaultsOf(ctx.System()).Set(component.SingletonMissing, name, nil)
	}
	*a = absence{}
}
