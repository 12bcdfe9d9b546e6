package troupetest

import (
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// dozeAfter is how long a node has to be idle before its polls are postponed.
	dozeAfter = 2 * time.Minute
	// dozeRatio is the idle time divided by the time to the next poll. So whatever only a poll can find is found at most a
	// tenth late, and the number of polls grows with the logarithm of the idle time.
	dozeRatio = 10
)

// dozer postpones Troupe's own polls while a node does nothing else. An idle node has about a hundred of them in a second, which
// in virtual time cost minutes for each day. A node that is alone and has its stores in memory doesn't need them.
type dozer struct {
	mu        sync.Mutex
	active    time.Time // when the node last did anything but poll
	postponed map[*postponedTick]bool
}

func newDozer() *dozer { return &dozer{active: time.Now(), postponed: map[*postponedTick]bool{}} }

func (d *dozer) observer() *actor.Observer {
	return &actor.Observer{Tick: d.postpone, Activity: func(a actor.Activity) {
		if a.Kind == actor.ActivityFailed || a.Kind == actor.ActivityHandled && roleOf(a.Message) == work {
			d.wake()
		}
	}}
}

// role says what a message means for an idle node.
type role int

const (
	work role = iota // the node isn't idle
	poll             // a tick that looks for work, and may be postponed
	echo             // what a poll causes even if it finds no work
)

// roleOf classifies a message. A poll that is missing here keeps the node awake, which is slow but correct.
func roleOf(msg any) role {
	typ := reflect.TypeOf(msg)
	if typ == nil {
		return work
	}
	pkg, own := strings.CutPrefix(typ.PkgPath(), "github.com/troupe-go/troupe/")
	if !own {
		return work
	}
	switch pkg + "." + typ.Name() {
	case "cluster.tick", "cluster.beatDue", "cluster.reapDue", "cluster.compareDue", "cluster.presenceDue", "cluster/audit.tick",
		"ddata.tick", "receptionist.maintainDue", "singleton.tick", "saga.tick", "router.reviewDue",
		"sharding.tick", "sharding.keepAlive", "sharding/internal/host.checkIdle",
		"persistence/projection.pollJournal", "persistence/reminder.tick":
		return poll
	case "actor.Identify", "sharding.getScale", "sharding.scale", "sharding.leaseOwners", "sharding/internal/host.Woken",
		"sharding/internal/core.Register", "sharding/internal/core.Registered", "persistence/projection.checkJournal":
		return echo
	}
	return work
}

// postpone starts the timer of a poll that is due after wait. It returns nil if the tick has to come on time.
func (d *dozer) postpone(msg any, wait time.Duration, tick func()) actor.Timer {
	d.mu.Lock()
	defer d.mu.Unlock()
	idle := time.Since(d.active)
	if idle < dozeAfter || roleOf(msg) != poll {
		return nil
	}
	later := idle / dozeRatio
	if m, ok := msg.(interface{ NeededBy() time.Time }); ok && !m.NeededBy().IsZero() {
		later = min(later, time.Until(m.NeededBy()))
	}
	if later <= wait {
		return nil
	}
	t := &postponedTick{dozer: d, due: time.Now().Add(wait)}
	t.timer = time.AfterFunc(later, func() {
		t.Stop()
		tick()
	})
	d.postponed[t] = true
	return t
}

// wake gives the postponed ticks their own times back.
func (d *dozer) wake() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active = time.Now()
	for t := range d.postponed { //det:ok timers have no order
		if t.timer.Stop() {
			t.timer.Reset(time.Until(t.due))
		}
	}
	clear(d.postponed)
}

// postponedTick is the timer of a poll that comes later than its actor has asked for.
type postponedTick struct {
	dozer *dozer
	due   time.Time
	timer *time.Timer
}

// Stop implements [actor.Timer].
func (t *postponedTick) Stop() bool {
	t.dozer.mu.Lock()
	defer t.dozer.mu.Unlock()
	delete(t.dozer.postponed, t)
	return t.timer.Stop()
}
