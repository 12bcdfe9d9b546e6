package scenarios_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// The two releases of the market use different Go types for the registered name of a job. Jobs serve as
// the type of messages, topics, service keys, deliveries, set elements and warm states.
type (
	jobFields = struct {
		ID      uint64
		Payload string
	}
	job        jobFields // in the first release
	renamedJob jobFields // in the second release
	anyJob     interface{ ~jobFields }

	// voucher is the message type that the second release adds.
	voucher struct{ Code uint64 }
	// arm starts an alarm, or passivates it.
	arm struct{ On bool }
)

func jobOf[J anyJob](id uint64) J { return J(jobFields{ID: id}) }
func jobID[J anyJob](j J) uint64  { return jobFields(j).ID }

// loadedJob is a job to send. Its payload has the size that the swarm chooses.
func loadedJob[J anyJob](s *stall, id uint64) J {
	return J(jobFields{ID: id, Payload: payloads[:s.swarm.MessageSize(s.r)]})
}

var payloads = strings.Repeat("x", 1<<20)

// broker is an entity that asks the next broker before it finishes a job, and blocks meanwhile.
type broker[J anyJob] struct {
	m    *market
	n    *simtest.Node
	next actor.Ref[any] // zero for the last broker
}

// quote is what brokers ask each other.
type quote struct{ Payload string }

func (b broker[J]) Receive(ctx *actor.Context, msg any) {
	j, isJob := msg.(J)
	var err error
	if !b.next.IsZero() {
		_, err = actor.AskAs[quote](context.Background(), b.next, quote{jobFields(j).Payload})
	}
	switch {
	case isJob && err == nil:
		b.m.jobs.finish(b.n, jobID(j))
	case isJob:
		b.m.jobs.all[jobID(j)-1].dropped = err.Error()
	case err == nil:
		ctx.Reply(msg)
	default:
		ctx.Reply(actor.Failure{Err: err})
	}
}

// handler is a routee, a service or a subscriber. It is slow enough to have a mailbox.
type handler[J anyJob] struct {
	m *market
	n *simtest.Node
}

func (h handler[J]) Receive(_ *actor.Context, j J) {
	sleep(h.n, 5*time.Millisecond)
	h.m.jobs.finish(h.n, jobID(j))
}

// packer is an entity, a daemon's worker or a singleton. It works on one job at a time in actor.Go,
// and stashes the others.
type packer[J anyJob] struct {
	m     *market
	n     *simtest.Node
	id    string
	epoch actor.Epoch
	// passivateEvery makes an entity passivate after each job whose id is a multiple of it. 0 means
	// never.
	passivateEvery uint64

	last             J // the warm state
	busy, passivated bool
}

func (p *packer[J]) WarmState() handoff.State { return handoff.Of(&p.last) }

func (p *packer[J]) PreStart(*actor.Context) error {
	p.m.owners.Began(p.n, p.id, p.epoch)
	p.m.inherited(p.n, p.id, jobID(p.last))
	return nil
}

func (p *packer[J]) PostStop(ctx *actor.Context) {
	p.m.owners.Ended(p.n, p.id)
	p.m.states[p.id] = warmState{
		job: jobID(p.last), due: !p.passivated && p.m.warm, rebalanced: !ctx.System().Stopping(),
		ended: fmt.Sprintf("on %v at %v", p.n, p.m.w.Elapsed()),
	}
}

func (p *packer[J]) Receive(ctx *actor.Context, j J) {
	if p.busy {
		err := ctx.Stash()
		if p.m.w.Swarm().MemoryLimit == 0 { // otherwise the job may become a dead letter
			require.NoError(p.m.w.T(), err)
		}
		p.m.stashed++
		return
	}
	p.busy = true
	actor.Go(ctx, func(context.Context) (J, error) {
		sleep(p.n, 40*time.Millisecond)
		return j, nil
	}, func(j J, err error) {
		require.NoError(p.m.w.T(), err)
		p.busy, p.last = false, jobOf[J](jobID(j))
		p.m.states[p.id] = warmState{job: jobID(j)}
		p.m.jobs.finish(p.n, jobID(j))
		ctx.Unstash(1)
	})
	if p.passivateEvery > 0 && jobID(j)%p.passivateEvery == 0 {
		p.passivated = true
		sharding.Passivate(ctx)
	}
}

// sweeper is a worker of the daemon.
type sweeper[J anyJob] struct {
	packer[J]
	count int
}

func (s *sweeper[J]) PreStart(ctx *actor.Context) error {
	for _, other := range s.m.sweepers.living() {
		require.Equal(s.m.w.T(), other.value, s.count, "workers of two counts run at once: %s on %v, and %s on %v", other.id, other.n, s.id, s.n)
	}
	s.m.sweepers.add(s.n, s.id, s.count)
	return s.packer.PreStart(ctx)
}

func (s *sweeper[J]) PostStop(ctx *actor.Context) {
	s.m.sweepers.remove(s.n, s.id)
	s.packer.PostStop(ctx)
	s.m.states[s.id] = warmState{job: jobID(s.last)} // a change of the count starts workers cold
}

// alarm is a remembered entity.
type alarm struct {
	m *market
	n *simtest.Node
	e *sharding.Entity
}

func (a alarm) PreStart(*actor.Context) error {
	a.m.owners.Began(a.n, "alarm/"+a.e.ID(), a.e.Epoch())
	a.m.alarms.add(a.n, a.e.ID(), 0)
	return nil
}

func (a alarm) PostStop(*actor.Context) {
	a.m.owners.Ended(a.n, "alarm/"+a.e.ID())
	a.m.alarms.remove(a.n, a.e.ID())
}

func (a alarm) Receive(ctx *actor.Context, msg arm) {
	if !msg.On {
		sharding.Passivate(ctx)
	}
	ctx.Reply(msg)
}

// coupon is the entity type that the second release adds.
type coupon struct {
	m *market
	n *simtest.Node
	e *sharding.Entity
}

func (c coupon) PreStart(*actor.Context) error {
	c.m.owners.Began(c.n, "coupon/"+c.e.ID(), c.e.Epoch())
	return nil
}

func (c coupon) PostStop(*actor.Context)               { c.m.owners.Ended(c.n, "coupon/"+c.e.ID()) }
func (coupon) Receive(ctx *actor.Context, msg voucher) { ctx.Reply(msg) }

// jobBooking is [bookkeeping] for deliveries of jobs.
type jobBooking[J anyJob] struct{ bookkeeping }

func (b jobBooking[J]) Decide(_ book, command any) persistence.Effect[book, booked] {
	d, ok := command.(delivery.Delivery[J])
	if !ok {
		return b.Unhandled()
	}
	return b.Persist(booked{jobID(d.Message)}).Then(func(*actor.Context, book) { d.Confirm() })
}

// cartID names the cart in a shard; cartShard is the inverse.
func cartID(shard int) string { return fmt.Sprintf("%c", 'a'+shard) }
func cartShard(id string) int {
	if id == "" {
		return 0
	}
	return int(id[0]-'a') % cartShards
}
