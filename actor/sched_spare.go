package actor

// blocking tells the executor that the worker's turn is about to block. If there is work
// that the worker could do, a spare worker takes over its queue.
func (w *worker) blocking() {
	q := w.queue
	if q == nil || q.owner.Load() != w { // an earlier wait of this turn may have given the queue away
		return
	}
	if q.next.Load() != nil || w.p.available() {
		w.p.takeOver(q, w, false)
	}
}

// takeOver transfers q from its blocked owner, from, to a spare worker. requested is true if the
// caller is the [workerMonitor].
func (p *workers) takeOver(q *queue, from *worker, requested bool) {
	w, fresh := p.spareWorker()
	if w == nil {
		return
	}
	w.queue = q
	if q.pass(from, w) {
		w.put(fresh, requested)
	} else if !fresh {
		p.giveBack(w)
	}
}

func (p *workers) giveBack(w *worker) {
	p.mu.Lock()
	w.queue = nil
	closed := p.closed.Load()
	if !closed {
		p.spare = append(p.spare, w)
	}
	p.mu.Unlock()
	if closed {
		w.wake <- struct{}{} // the worker sees that the executor is closed, and exits
	}
}

// spareWorker takes a worker from the pool, or makes a fresh one if the pool is empty. It
// returns nil if the executor is closed.
func (p *workers) spareWorker() (w *worker, fresh bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed.Load() {
		return nil, false
	}
	if n := len(p.spare); n > 0 {
		w = p.spare[n-1]
		p.spare = p.spare[:n-1]
		return w, false
	}
	return p.newWorker(), true
}

// put sets the spare worker w running. It starts a goroutine if fresh is true, and otherwise wakes
// the existing one. requested is true if the caller is the [workerMonitor].
func (w *worker) put(fresh, requested bool) {
	if requested {
		w.requested = true
		w.p.workerMonitor.requested.Add(1)
	}
	if fresh {
		w.p.goroutines.Go(w.loop)
		return
	}
	w.wake <- struct{}{}
}

// pass hands the queue from one worker to another. It returns false if from isn't the
// owner any more, or has gone to sleep.
func (q *queue) pass(from, to *worker) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.owner.Load() != from || !q.busy.Load() {
		return false
	}
	from.p.watchdog.follow(from) // first: the worker may return from its turn at any moment
	q.owner.Store(to)
	if c := q.next.Swap(nil); c != nil {
		q.ready.push(c)
		q.waiting.Store(int32(q.ready.len()))
	}
	q.checked.Store(false)
	return true
}

// noteStarted decrements the count of spare workers that aren't running yet, if the [workerMonitor]
// requested w.
func (w *worker) noteStarted() {
	if w.requested {
		w.requested = false
		w.p.workerMonitor.requested.Add(-1)
	}
}

// becomeSpare puts the worker into the pool of spare workers, and sleeps until it is needed. It
// returns false if the worker must exit, because the pool is full or the executor is closed.
func (w *worker) becomeSpare() bool {
	p := w.p
	if w.searching {
		w.searching = false
		p.searching.Add(-1)
	}
	// The worker may have lost its queue while it was searching. Senders have then relied on it, and
	// woken nobody else.
	if p.available() {
		p.wakeOne()
	}
	p.mu.Lock()
	if p.closed.Load() || len(p.spare) >= maxSpare {
		p.mu.Unlock()
		return false
	}
	p.spare = append(p.spare, w)
	p.mu.Unlock()
	return w.sleep()
}

// takeAssigned returns and clears the single cell that the [workerMonitor] has assigned to this
// spare worker, or returns nil.
func (w *worker) takeAssigned() *cell {
	c := w.assigned
	if c != nil {
		w.assigned = nil
		w.p.watchdog.begin(w, c)
	}
	return c
}
