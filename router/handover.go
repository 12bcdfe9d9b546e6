package router

import (
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/workpool"
)

// poolBacklog implements workpool.Backlog for a pool with a shared queue.
type poolBacklog struct{ pool *routingRef }

// handOverRequest makes a group route the waiting jobs of the pool on its node. The group takes the jobs in its own turn,
// so it can't confirm its last message to another leaving node meanwhile.
type handOverRequest struct {
	from *queue
	done *actor.Latch
	sent *atomic.Uint64
}

// State implements workpool.Backlog.
func (b poolBacklog) State() (workpool.Fitness, workpool.Load) {
	r := b.pool.reporter
	load := b.pool.queue.load(b.pool.sys.Clock().Now(), r.cfg.FinishTime())
	return r.fitness(load), *load
}

// HandOver implements workpool.Backlog.
func (b poolBacklog) HandOver(routerPath string) (done *actor.Latch, sent func() uint64) {
	m := handOverRequest{from: b.pool.queue, done: &actor.Latch{}, sent: &atomic.Uint64{}}
	group, found := b.pool.routers.byPath.Load(routerPath)
	if !found || b.pool.queue.isEmpty() || group.(*routingRef).actor.Offer(m, nil) != nil {
		m.done.Open()
	}
	return m.done, m.sent.Load
}

// takeOver routes the waiting jobs of this node's pool, unless no other pool can take jobs.
func (a *routerActor) takeOver(m handOverRequest) {
	defer m.done.Open()
	t := a.table
	if !a.open || len(t.routees) == 0 || t.failure != nil || slices.ContainsFunc(t.routees, actor.PID.IsLocal) {
		return
	}
	for _, it := range m.from.takeJobs() {
		a.ref.routeOnTurn(t, it.sent, a.courier())
		m.sent.Add(1)
	}
	a.ref.dispatcher.release()
}

// takeJobs removes the waiting items that any worker may get.
func (q *queue) takeJobs() (jobs []item) {
	q.update(func() {
		var addressed []item
		for _, it := range q.waiting {
			if it.to != nil {
				addressed = append(addressed, it)
				continue
			}
			it.charge.Release()
			jobs = append(jobs, it)
		}
		q.waiting = addressed
	})
	return jobs
}
