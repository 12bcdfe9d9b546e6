package postgres

import (
	"sync"
	"time"
)

// crew decides which writers work. Each writer has a goroutine, and a queue for its share of the persistence ids. While the crew is
// merged, the goroutines take turns at using the first writer for all queues, so that more writes share a commit. The mode
// changes only while no write is under way or parked, so the writes of an id stay in order. Writers take over each other's
// claims as those of different processes do.
type crew struct {
	writers []*writer
	fixed   bool // it stays split

	mode  sync.RWMutex // held during a commit: shared if split, and exclusively if merged
	split bool
	batch []*request // reused while merged

	mu    sync.Mutex
	load  load
	floor floor
}

// load describes the recent commits.
type load struct {
	since           time.Time
	commits, writes int
	delaying        int // commits at whose end other writes were waiting
}

// floor is the duration of the fastest commit of the last minute or two. A burst slows all commits on a server with few
// processors, where further writers would only add to the work.
type floor struct {
	since           time.Time
	recent, earlier time.Duration
}

func (f *floor) add(now time.Time, took time.Duration) {
	if f.since.IsZero() {
		f.recent = took
	}
	if now.Sub(f.since) >= time.Minute {
		*f = floor{since: now, recent: took, earlier: f.recent}
	}
	f.recent = min(f.recent, took)
}

func (f floor) duration() time.Duration { return min(f.recent, f.earlier) }

const (
	// A change of the mode costs each active id a transaction with two round trips, so changes are rare.
	splitAfter, mergeAfter = time.Second, 10 * time.Second
	// If even the fastest commit takes slowCommit, the writer waits for the disk or the network, and commits should overlap.
	slowCommit = 4 * time.Millisecond
	// commitsMin is how many commits it takes to judge a writer.
	commitsMin = 8
)

func (l *load) add(writes int, delaying bool) {
	if l.commits, l.writes = l.commits+1, l.writes+writes; delaying {
		l.delaying++
	}
}

// needsSplit reports whether a load is for several writers, given whether several have carried it.
func (l load) needsSplit(split bool, fastest time.Duration, batchMax int) bool {
	if split {
		return fastest >= slowCommit/2 || l.writes >= l.commits*batchMax/16
	}
	full := l.writes >= l.commits*batchMax*3/4
	return l.commits >= commitsMin && 2*l.delaying >= l.commits && (full || fastest >= slowCommit)
}

// startCrew starts the goroutines of the writers.
func startCrew(cfg Config, writers []*writer) *crew {
	c := &crew{writers: writers, fixed: cfg.Writers > 0, split: cfg.Writers > 0, load: load{since: time.Now()}}
	if !c.fixed {
		writers[0].claims.most = len(writers) * claimsMax
	}
	for own := range writers {
		go c.run(own)
	}
	return c
}

// run serves a queue until it is closed.
func (c *crew) run(own int) {
	queue := c.writers[own].queue
	defer queue.Ended()
	var retry <-chan time.Time
	for {
		var parked bool
		select {
		case <-queue.Ready():
			parked = c.work(own, func(w *writer) { c.commit(w, own) })
		case <-retry:
			retry, parked = nil, c.work(own, (*writer).unpark)
		case <-queue.Quit():
			c.drain(own)
			return
		}
		if parked && retry == nil {
			retry = time.After(lockRetry)
		}
		c.adapt()
	}
}

// drain writes the requests that were queued before the store closed. A request that arrives later stays in the queue, and
// its caller sees that the writer has ended.
func (c *crew) drain(own int) {
	for c.writers[own].queue.Len() > 0 {
		c.work(own, func(w *writer) { c.commit(w, own) })
	}
	for c.work(own, (*writer).unpark) {
		time.Sleep(lockRetry)
	}
}

// work gives f the writer that serves a queue, and reports whether that writer has parked requests afterwards.
func (c *crew) work(own int, f func(*writer)) (parked bool) {
	w := c.writers[own]
	if c.mode.RLock(); c.split {
		defer c.mode.RUnlock()
	} else {
		c.mode.RUnlock()
		c.mode.Lock()
		defer c.mode.Unlock()
		if !c.split {
			w = c.writers[0]
		}
	}
	f(w)
	return len(w.parked) > 0
}

// commit writes a batch from a queue, and from the other queues too if the crew is merged.
func (c *crew) commit(w *writer, own int) {
	var batch []*request
	if c.split {
		w.collected = w.queue.Collect(w.collected, w.cfg.batchMax(), batchBytesMax)
		batch = w.collected
	} else {
		batch = c.collectAll(own, w.cfg.batchMax())
	}
	if len(batch) == 0 {
		return
	}
	began := time.Now()
	w.process(batch)
	if clear(batch); c.fixed {
		return
	}
	delaying := false
	for _, other := range c.writers {
		delaying = delaying || other.queue.Len() > 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.load.add(len(batch), delaying)
	c.floor.add(began, time.Since(began))
}

// collectAll returns a batch from all queues, beginning with one.
func (c *crew) collectAll(first, most int) []*request {
	batch, room := c.batch[:0], batchBytesMax
	for i := 0; i < len(c.writers) && len(batch) < most && room > 0; i++ {
		from := c.writers[(first+i)%len(c.writers)]
		if from.queue.Len() == 0 {
			continue
		}
		from.collected = from.queue.Collect(from.collected, most-len(batch), room)
		for _, r := range from.collected {
			batch, room = append(batch, r), room-r.Size
		}
		clear(from.collected)
	}
	c.batch = batch
	return batch
}

// adapt changes the mode if the load calls for that.
func (c *crew) adapt() {
	c.mu.Lock()
	recent := c.load
	c.mu.Unlock()
	age := time.Since(recent.since)
	if recent.commits == 0 || age < splitAfter || !c.lockIdle(age) {
		return
	}
	defer c.mode.Unlock()
	for _, w := range c.writers {
		if len(w.parked) > 0 {
			return
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.load.since.Equal(recent.since) { // otherwise another goroutine has judged this load
		c.split, c.load = c.load.needsSplit(c.split, c.floor.duration(), c.writers[0].cfg.batchMax()), load{since: time.Now()}
	}
}

// lockIdle locks the mode if a load of this age is to be judged. It doesn't wait for split writers, because a stalled
// writer would then hold up the others.
func (c *crew) lockIdle(age time.Duration) bool {
	c.mode.RLock()
	split := c.split
	c.mode.RUnlock()
	if split {
		return age >= mergeAfter && c.mode.TryLock()
	}
	c.mode.Lock()
	return true
}
