package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This file has the program of TestPaymentsJobsAndNewsSurviveChaos. Every process runs all its parts:
//
//   - An entity producer that isn't durable sends payments to event-sourced ledgers.
//   - A durable producer hands out jobs by work pulling. A worker books each job in a ledger, with a
//     request that has an idempotency key. Some jobs make their first workers fail.
//   - A publisher sends numbered bulletins to a topic, and a reader follows that topic with a stream.

type (
	// bookJob asks a ledger to book the payment of a job.
	bookJob struct {
		actor.Returns[bool]
		Payment uint64
	}
	// bulletin is a publication. Each process numbers its own from 1.
	bulletin struct{ Process, Number int }
)

func (b bookJob) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: fmt.Sprint("job-", b.Payment)}
}

var bulletins = pubsub.Topic[bulletin]("bulletins")

// jobLedger books deliveries as bookkeeping does, and also the requests of workers.
type jobLedger struct{ bookkeeping }

func (l jobLedger) Decide(b book, command any) persistence.Effect[book, booked] {
	if job, ok := command.(bookJob); ok {
		return persistence.Reply(l.Persist(booked{job.Payment}), job, true)
	}
	return l.bookkeeping.Decide(b, command)
}

// paymentService holds what the checks need to know about all processes.
type paymentService struct {
	w         *simtest.World
	nodes     []*simtest.Node
	processes []*paymentProcess // in the order in which they came Up
	last      uint64            // number of the last payment or job
	jobs      []uint64          // jobs that a durable producer has accepted
	done      map[uint64]int    // how often a worker has confirmed each job
	failures  map[uint64]int    // how often a worker has failed at each job
	gaps      int               // streams that have ended with ErrGap
	stopped   bool              // no more work is created
}

// paymentProcess is the program on one process.
type paymentProcess struct {
	*paymentService
	n       *simtest.Node
	sys     *actor.System
	index   int // position in processes
	ledgers *sharding.Sharding[any]

	payments  []uint64 // payments that the producer has accepted before the node began to stop
	published int
	// due holds, for each process, the number of the last bulletin that the open stream has yielded,
	// or that was published before it opened. It is nil while no stream is open.
	due map[int]int
}

func newPaymentService(w *simtest.World, size int) *paymentService {
	s := &paymentService{w: w, done: map[uint64]int{}, failures: map[uint64]int{}}
	s.nodes = fleet(w, size, simtest.Clustered{Adjust: keepsRoll, Open: registerPayments, Then: s.start})
	return s
}

func registerPayments(n *simtest.Node, cl *cluster.Cluster) error {
	reg := n.System().Registry()
	return errors.Join(
		codec.Register[booked](reg, "simtest.booked.v1"), codec.Register[book](reg, "simtest.book.v1"),
		codec.Register[bookJob](reg, "simtest.bookJob.v1"), codec.Register[bulletin](reg, "simtest.bulletin.v1"),
		delivery.Register(reg), receptionist.Start(cl),
	)
}

func (s *paymentService) start(n *simtest.Node, cl *cluster.Cluster) error {
	p := &paymentProcess{paymentService: s, n: n, sys: n.System(), index: len(s.processes)}
	s.processes = append(s.processes, p)
	accept, err := delivery.Accept[uint64](p.sys, delivery.ConsumerConfig{})
	if err != nil {
		return err
	}
	p.ledgers, err = sharding.Start(cl, sharding.Config[any]{
		Name: "book", Shards: 5, Options: []actor.SpawnOption{accept},
		New: func(e *sharding.Entity) actor.Receiver[any] {
			return persistence.New(jobLedger{}, persistence.Config[book]{
				ID: "book/" + e.ID(), Journal: n.Store(), Epoch: e.Epoch(), RememberCommands: 1000,
				Snapshots: n.Store(), SnapshotEvery: 20,
			})
		},
	})
	if err != nil {
		return err
	}
	n.Go(p.readBulletins)
	p.every(200*time.Millisecond, p.publishBulletin)
	return errors.Join(p.startPayments(), p.startJobs())
}

// every calls step after each pause, until it fails or the service creates no more work.
func (p *paymentProcess) every(pause time.Duration, step func() error) {
	p.n.Go(func() {
		for !p.stopped && step() == nil {
			sleep(p.n, pause)
		}
	})
}

// inBursts calls send for several new payments at a time, so that the consumers have a backlog.
func (p *paymentProcess) inBursts(count int, send func(payment uint64) error) {
	p.every(2*time.Second, func() error {
		for range count {
			p.last++
			if err := send(p.last); err != nil {
				return err
			}
		}
		return nil
	})
}

func (p *paymentProcess) startPayments() error {
	producer, err := delivery.NewEntityProducer[uint64](p.sys, "payments", p.ledgers, delivery.EntityConfig{Max: 50})
	if err != nil {
		return err
	}
	p.inBursts(16, func(payment uint64) error {
		err := producer.Send(context.Background(), bookID(payment/4), payment)
		if err == nil && !p.sys.Stopping() {
			p.payments = append(p.payments, payment)
		}
		return err
	})
	return nil
}

func (p *paymentProcess) startJobs() error {
	queue := delivery.Durable{ID: "jobs/" + p.n.Name(), Store: p.n.Store()}
	producer, err := delivery.NewProducer[uint64](p.sys, "jobs", delivery.ProducerConfig{WorkPulling: true, Durable: queue})
	if err != nil {
		return err
	}
	p.inBursts(8, func(job uint64) error {
		err := producer.Send(context.Background(), job)
		if err == nil {
			p.jobs = append(p.jobs, job)
		}
		return err
	})
	for _, other := range p.nodes {
		if other == p.n {
			continue
		}
		jobs := p.sys.RefAt(other.Addr(), "/user/jobs")
		if _, err := p.sys.Spawn("worker-"+other.Name(), func() actor.Actor { return paymentWorker{p, jobs} }); err != nil {
			return err
		}
	}
	return nil
}

// paymentWorker does the jobs of one node's producer.
type paymentWorker struct {
	*paymentProcess
	producer actor.PID
}

func (w paymentWorker) PreStart(ctx *actor.Context) error {
	_, err := delivery.Consume[uint64](ctx, w.producer, delivery.ConsumerConfig{Window: 10})
	return err
}

func (w paymentWorker) Receive(ctx *actor.Context) {
	d, ok := ctx.Message().(delivery.Delivery[uint64])
	if !ok {
		return
	}
	job := d.Message
	if job%29 == 0 && w.failures[job] < 3 {
		w.failures[job]++
		ctx.Fail(errors.New("the job is malformed"))
		return
	}
	sleep(w.n, 100*time.Millisecond)
	if _, err := actor.AskAs[bool](context.Background(), w.ledgers.Ref(bookID(job)).PID(), any(bookJob{Payment: job})); err != nil {
		ctx.Fail(err)
		return
	}
	w.done[job]++
	d.Confirm()
}

func (p *paymentProcess) publishBulletin() error {
	p.published++
	err := bulletins.Publish(p.sys, bulletin{p.index, p.published})
	if err != nil {
		require.ErrorIs(p.w.T(), err, actor.ErrStopped)
		p.published--
	}
	return err
}

// readBulletins opens one stream after another, and checks that none of them skips a bulletin.
func (p *paymentProcess) readBulletins() {
	for ; !p.sys.Stopping(); sleep(p.n, 100*time.Millisecond) {
		stream, err := bulletins.Stream(context.Background(), p.sys, pubsub.StreamConfig{})
		if err != nil {
			continue
		}
		p.due = map[int]int{}
		for _, publisher := range p.processes {
			p.due[publisher.index] = publisher.published
		}
		for b, err := range stream.All() {
			switch {
			case errors.Is(err, pubsub.ErrGap):
				p.w.Note("%v: %v", p.n, err)
				p.gaps++
			case err != nil:
				require.ErrorIs(p.w.T(), err, actor.ErrStopped)
			case b.Number > p.due[b.Process]+1:
				p.w.Failf("a stream on %v has skipped bulletin %d of process %d", p.n, p.due[b.Process]+1, b.Process)
			default:
				p.due[b.Process] = max(p.due[b.Process], b.Number)
			}
		}
		p.due = nil
	}
}
