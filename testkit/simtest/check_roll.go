package simtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/gossip"
)

const (
	// rollPrompt is the longest operation with which a member is still certain to answer in time.
	rollPrompt = time.Second
	// rollWindow covers a call of 5 s, and the operations before and after it.
	rollWindow = 10 * time.Second
)

// rollAccess wraps the store in which a process keeps its cluster's roll, the record that a node
// consults before it forms a cluster. It records how well the database has served the process.
type rollAccess struct {
	owner.Roll
	w *World

	started   int           // number of operations so far
	startedAt time.Duration // when the latest operation began
	busy      bool          // whether the latest operation is still in progress
	// ableSince is when the process became a member, or last had a failed or slow operation.
	ableSince time.Duration
}

// watchRoll makes p subject to the invariant MB-11, if p has been given a roll. If cfg asks for
// discovery through the database, the roll is by default in the world's database.
func (p *process) watchRoll(cfg cluster.Config) {
	r, ok := owner.RollOf(p.sys)
	if !ok && cfg.Discovery == cluster.DiscoveryDatabase {
		r, ok = owner.Roll{Store: p.node.Store().Leases(), Owner: cmp.Or(cfg.Name, p.sys.Name()) + "@discovery"}, true
	}
	if ok {
		p.node.storeOwner = r.Owner
		p.roll = &rollAccess{Roll: r, w: p.w}
		owner.SetRoll(p.sys, owner.Roll{Store: p.roll, Owner: r.Owner})
	}
}

// Get implements [lease.Store].
func (a *rollAccess) Get(ctx context.Context, name string) (r lease.Record, err error) {
	err = a.measure(func() error {
		r, err = a.Store.Get(ctx, name)
		return err
	})
	return r, err
}

// Swap implements [lease.Store].
func (a *rollAccess) Swap(ctx context.Context, name string, old, next lease.Record) error {
	return a.measure(func() error { return a.Store.Swap(ctx, name, old, next) })
}

func (a *rollAccess) measure(operation func() error) error {
	a.started++
	number, began := a.started, a.w.Elapsed()
	if a.busy { // the process has given up on the previous operation
		a.ableSince = began
	}
	a.startedAt, a.busy = began, true
	err := operation()
	if err != nil && !errors.Is(err, lease.ErrChanged) || a.w.Elapsed()-began > rollPrompt {
		a.ableSince = a.w.Elapsed()
	}
	if number == a.started {
		a.busy = false
	}
	return err
}

// waitsFor reports whether an operation has been in progress for at least d.
func (a *rollAccess) waitsFor(d time.Duration) bool { return a.busy && a.w.Elapsed()-a.startedAt >= d }

// checkForming checks MB-11 at the moment when p, which has a roll, becomes Up in the view v.
func (m *Membership) checkForming(p *process, v membership.View) error {
	if v.SelfMember().UpNumber != 1 {
		return nil
	}
	var able []*Node // the members of other clusters that could have answered
	since := p.w.Elapsed() - rollWindow
	for _, n := range p.w.nodes {
		q := n.proc
		if q == nil || q.roll == nil || q.roll.Owner != p.roll.Owner || m.views[q] == nil || m.out(q) || m.views[q].view.Created == v.Created {
			continue
		}
		if !m.hasExited(q) && !q.isPaused() && max(q.woke, q.roll.ableSince) < since && !q.roll.waitsFor(rollPrompt) {
			able = append(able, n)
		}
	}
	if len(able) == 0 {
		return nil
	}
	return fmt.Errorf("MB-11: %v has formed a second cluster, although it and the members %v can use the database", p.node, able)
}

// hasExited reports whether the member q is Exiting, has handed over its shards and singletons, and
// only awaits its removal. Other members may then delete its entry from the roll.
func (m *Membership) hasExited(q *process) bool {
	if m.views[q].view.SelfMember().Status != membership.Exiting {
		return false
	}
	// A phase refuses tasks once it has begun. A task that really ran would change the schedule.
	cancel, err := q.sys.AddStopTask(actor.PhaseClusterExitingDone, "probe the phase", func(context.Context) error { return nil })
	if err == nil {
		cancel()
	}
	return errors.Is(err, actor.ErrStopped)
}

// followRoll starts the check of MB-11 for p. A second cluster remains possible while the members
// are paused, or cut off from the database too. So followRoll also imitates how package troupe
// recovers from one: it reports the journal's stamp to the membership protocol, and stops a node
// whose cluster the journal has fenced.
func (m *Membership) followRoll(p *process) error {
	cl, disk := p.cluster, p.w.disk
	cl.Up().Notify(func() {
		if m.err == nil {
			m.err = m.checkForming(p, cl.State())
		}
	})
	pid, err := access.Spawner(p.sys).Spawn("simtest-stamp", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if cl.Ended().IsOpen() || p.sys.Stopping() {
				return
			}
			ctx.After(time.Second, stampDue{})
			if len(m.clusters) < 2 || disk.isDown() {
				return
			}
			stamp := disk.stamps[p.roll.Owner]
			cl.AdminRef(cl.Self().Addr).PID().Tell(gossip.JournalRead{Stamp: stamp})
			if stamp > cl.State().Created {
				p.sys.BeginStop("the journal has seen a newer cluster")
			}
		})
	})
	if err == nil {
		cl.Up().Notify(func() { pid.Tell(stampDue{}) })
	}
	return err
}

// stampDue is the timer message that makes a simulated node compare the journal's stamp with its own.
type stampDue struct{}
