package actor

import (
	"slices"
	"sync/atomic"
	"time"
)

// monitor finds queues that make no progress although they have work.
type monitor struct {
	p      *workers
	wake   chan struct{}
	parked atomic.Bool
	// requested counts the workers that the monitor has put to work and that haven't
	// started yet.
	requested atomic.Int32
	// period changes every second or so while there is work.
	period atomic.Uint32
}

const (
	monitorPeriod = time.Millisecond
	// After a take-over the monitor looks again sooner, because handlers that block
	// rarely come alone.
	monitorFastPeriod = 50 * time.Microsecond
	monitorFastChecks = 10
	// Each time in a row that the monitor finds a stalled queue, it doubles the number of
	// cells that run on spare workers, up to maxMonitorBurst.
	maxMonitorBurst = 64
	// monitorIdle is how many looks without waiting work it takes until the monitor
	// sleeps.
	monitorIdle = 10
	// monitorLooks is how many looks a period has.
	monitorLooks = 1000
)

func (m *monitor) wakeUp() {
	if m.parked.CompareAndSwap(true, false) {
		select {
		case m.wake <- struct{}{}:
		default: // a wake-up is already pending
		}
	}
}

func (m *monitor) loop() {
	fastChecks, burst, looks := 0, 0, 0
	for idle := monitorIdle; ; {
		if idle >= monitorIdle {
			m.parked.Store(true)
			// Work that arrived just before this saw no parked monitor and didn't wake it.
			if !m.pending() && !m.closed() || !m.parked.CompareAndSwap(true, false) {
				m.sleep()
			}
			idle = 0
		}
		if m.closed() {
			return
		}
		if fastChecks > 0 {
			fastChecks--
			time.Sleep(monitorFastPeriod)
		} else {
			time.Sleep(monitorPeriod)
		}
		looks++
		if looks >= monitorLooks {
			looks = 0
			m.period.Add(1)
		}
		m.mark()
		m.p.watchdog.look()
		if !m.pending() {
			idle++
			if m.atRest() {
				looks, idle = looks+monitorIdle-idle, monitorIdle // the skipped looks count for the period
			}
			continue
		}
		idle = 0
		if m.look() {
			fastChecks = monitorFastChecks
			burst = min(2*burst+1, maxMonitorBurst)
			m.p.runExtra(burst)
		} else if fastChecks == 0 {
			burst = 0
		}
	}
}

// sleep waits until the monitor is roused. If a turn is running, a timer rouses the
// monitor to check how long the turn takes.
func (m *monitor) sleep() {
	if m.p.watchdog.needed() {
		defer time.AfterFunc(m.p.watchdog.limit/looksPerLimit, m.wakeUp).Stop()
	}
	<-m.wake
}

func (m *monitor) closed() bool { return m.p.closed.Load() }

// pending reports whether any cell is waiting to run.
func (m *monitor) pending() bool {
	if m.p.available() {
		return true
	}
	for _, q := range m.p.queues {
		if q.next.Load() != nil {
			return true
		}
	}
	return false
}

// atRest reports whether all workers sleep, and none has begun a turn between the last two looks. The
// monitor then sleeps at once: otherwise each timer of an idle system would wake the process monitorIdle times.
func (m *monitor) atRest() bool {
	return !slices.ContainsFunc(m.p.queues, func(q *queue) bool { return !q.still || q.busy.Load() })
}

// needed reports whether work is waiting for this queue's worker: work in its own queue,
// or any work if there is no sleeping worker to wake.
func (m *monitor) needed(q *queue) bool {
	return q.next.Load() != nil || q.waiting.Load() > 0 || !m.p.sleepers.any() && m.p.available()
}

// mark finds out which queues have started a turn since the last look. The workers clear
// the mark when they start a turn, which costs them next to nothing.
func (m *monitor) mark() {
	for _, q := range m.p.queues {
		q.still = q.looked.Swap(true)
		if !q.still {
			q.looks++
		}
	}
}

// look gives every stalled queue to another worker, and reports whether there was one. It
// does nothing while workers that it summoned earlier are still waiting for a processor:
// more workers wouldn't get one either.
func (m *monitor) look() (took bool) {
	if m.requested.Load() > 0 {
		return false
	}
	for _, q := range m.p.queues {
		if q.still && q.busy.Load() && m.needed(q) {
			m.p.takeOver(q, q.owner.Load(), true)
			took = true
		}
	}
	if m.p.available() {
		m.p.wakeOne()
	}
	return took
}

// runExtra runs up to n waiting cells, each on a spare worker.
func (p *workers) runExtra(n int) {
	for range n {
		c := p.anyWaiting()
		if c == nil {
			return
		}
		w, fresh := p.spareWorker()
		if w == nil {
			return // closed: all actors have ended
		}
		w.assigned = c // without a queue, the cells it wakes go to the inbox
		w.put(fresh, true)
	}
}

// anyWaiting takes a waiting cell from the inbox or any queue.
func (p *workers) anyWaiting() *cell {
	if c := p.inbox.pop(); c != nil {
		return c
	}
	for _, q := range p.queues {
		if c := q.takeReady(); c != nil {
			return c
		}
	}
	return nil
}
