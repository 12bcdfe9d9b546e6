package crashes_test

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// workload makes one component call node.handle for each submitted item.
type workload struct {
	name    string
	setup   func(n *node) (submitFunc, error)
	logged  string // a substring of the name under which the poison is logged
	ordered bool   // later items have to wait for the poison
}

func workloads() []workload {
	return []workload{
		{name: "durable message", setup: durableMessages, logged: "sender/poison"},
		{name: "reminder", setup: reminders, logged: "alarm/poison"},
		{name: "remembered entity", setup: rememberedEntities(0), logged: "poller/poison"},
		{name: "entity with backups", setup: resumedEntities, logged: "uploader/poison"},
		{name: "feed record", setup: feedRecords(false), logged: "meter/poison"},
		{name: "feed decoder", setup: feedRecords(true), logged: "offset 1", ordered: true},
		{name: "saga", setup: sagas, logged: "trip/poison"},
		{name: "projection", setup: projections, logged: "account/poison", ordered: true},
		{name: "delivery to entities", setup: entityDeliveries(false), logged: "poison"},
		{name: "delivery to standby consumers", setup: deliveries(false), logged: "message 2", ordered: true},
		{name: "saga that asks an entity", setup: askingSagas, logged: "trip/poison"},
		{name: "projection that asks an entity", setup: askingProjections, logged: "account/poison", ordered: true},
		{name: "entity that a producer starts", setup: entityDeliveries(true), logged: "poison"},
		{name: "work pulling", setup: deliveries(true), logged: "message 2"},
	}
}

type (
	// order asks an entity to store or schedule a job.
	order struct {
		actor.Returns[struct{}]
		ID string
	}
	job struct{ ID string }
)

// behaviour is an event-sourced behaviour made of a function.
type (
	effects   = persistence.Effects[int, job]
	effect    = persistence.Effect[int, job]
	behaviour func(do effects, command any) effect
)

func (b behaviour) Decide(_ int, command any) effect { return b(effects{}, command) }
func (behaviour) Evolve(count int, _ job) int        { return count + 1 }

// plain is an actor made of functions. start may be nil.
type plain struct {
	start   func(ctx *actor.Context) error
	receive func(ctx *actor.Context, msg any)
}

func (p plain) Receive(ctx *actor.Context, msg any) { p.receive(ctx, msg) }

func (p plain) PreStart(ctx *actor.Context) error {
	if p.start == nil {
		return nil
	}
	return p.start(ctx)
}

func eventSourced(n *node, name string, b behaviour) (*troupe.Entities[any], error) {
	cfg := troupe.EntityConfig[int, any]{Sharding: sharding.Config[any]{Role: hostRole, Shards: 10}}
	return troupe.EventSourced[int, any, job](n.Node, name, b, cfg)
}

func ordering(entities *troupe.Entities[any]) submitFunc {
	return func(_ context.Context, id string) error { return entities.Ref(id).TryTell(order{ID: id}) }
}

func (n *node) decideJob(do effects, command any) effect {
	n.handle(command.(job).ID)
	return do.Persist(command.(job))
}

func durableMessages(n *node) (submitFunc, error) {
	outbox, err := troupe.Outbox[any](n.Node, "sender", "receiver")
	_, receiverErr := eventSourced(n, "receiver", n.decideJob)
	senders, senderErr := eventSourced(n, "sender", func(do effects, command any) effect {
		j := job{command.(order).ID}
		return do.Persist(j).Send(outbox.To(j.ID, j))
	})
	return ordering(senders), errors.Join(err, receiverErr, senderErr)
}

func reminders(n *node) (submitFunc, error) {
	_, err := troupe.Reminders[any](n.Node, "alarm", nil)
	alarms, entityErr := eventSourced(n, "alarm", func(do effects, command any) effect {
		if d, due := command.(reminder.Delivery); due {
			return persistence.Reply(n.decideJob(do, d.Value), d, reminder.Done{})
		}
		j := job{command.(order).ID}
		return do.Persist(j).Remind(persistence.Reminder{Name: "ring", After: time.Second, Value: j})
	})
	return ordering(alarms), errors.Join(err, entityErr)
}

// rememberedEntities handle their own id as they start, or on a timer if after isn't 0.
func rememberedEntities(after time.Duration) func(n *node) (submitFunc, error) {
	return func(n *node) (submitFunc, error) {
		pollers, err := troupe.Sharded(n.Node, "poller", func(e *troupe.Entity) actor.Receiver[any] {
			return plain{
				start: func(ctx *actor.Context) error {
					if after == 0 {
						n.handle(e.ID())
					} else {
						ctx.After(after, job{e.ID()})
					}
					return nil
				},
				receive: func(_ *actor.Context, msg any) {
					if j, ok := msg.(job); ok {
						n.handle(j.ID)
					}
				},
			}
		}, sharding.Config[any]{Role: hostRole, Shards: 10, Remember: remember.New(n.machine.Store())})
		return ordering(pollers), err
	}
}

// uploader records its job in a state with backups, and works on it after each start.
type uploader struct {
	node *node
	job  job
}

func (u *uploader) WarmState() handoff.State { return handoff.Of(&u.job) }

func (u *uploader) PreStart(*actor.Context) error {
	if u.job.ID != "" {
		u.node.handle(u.job.ID)
	}
	return nil
}

func (u *uploader) Receive(ctx *actor.Context, msg any) {
	u.job.ID = msg.(order).ID
	sharding.WhenSafe(ctx, func() { u.node.handle(u.job.ID) })
}

func resumedEntities(n *node) (submitFunc, error) {
	uploaders, err := troupe.Sharded(n.Node, "uploader", func(*troupe.Entity) actor.Receiver[any] { return &uploader{node: n} },
		sharding.Config[any]{Role: hostRole, Shards: 10, Backups: 1})
	return ordering(uploaders), err
}

func feedRecords(inDecoder bool) func(n *node) (submitFunc, error) {
	return func(n *node) (submitFunc, error) {
		meters, err := eventSourced(n, "meter", n.decideJob)
		if err == nil && n.HasRole(hostRole) {
			_, err = troupe.Feed(n.Node, "jobs", remoteBroker{n.topic.Source("group")}, meters, func(r *feed.Record) (any, error) {
				if inDecoder {
					n.handle(string(r.Key))
				}
				return job{string(r.Key)}, nil
			})
		}
		return func(_ context.Context, id string) error {
			n.topic.Append(0, []byte(id), nil)
			return nil
		}, err
	}
}

// remoteBroker delays each partition assignment by a second; a real broker takes even longer to notice
// a crash. Without the delay, the in-memory topic would reassign the partition immediately, and the
// next host could start before it has learned of the crash.
type remoteBroker struct{ feed.Source }

func (b remoteBroker) Run(ctx context.Context, sink feed.Sink) error {
	return b.Source.Run(ctx, delayedSink{sink, ctx})
}

type delayedSink struct {
	feed.Sink
	ctx context.Context
}

func (s delayedSink) Assign(partitions ...feed.Partition) {
	if len(partitions) > 0 {
		_ = await.Sleep(s.ctx, s.System(), time.Second) // on cancellation, the source stops by itself
	}
	s.Sink.Assign(partitions...)
}

func sagas(n *node) (submitFunc, error) {
	return startSagas(n, 0, saga.Step[job]{Name: "book", Do: func(_ context.Context, _ saga.Call, j *job) error {
		n.handle(j.ID)
		return nil
	}})
}

func startSagas(n *node, deadline time.Duration, step saga.Step[job]) (submitFunc, error) {
	cfg := saga.Config[job]{Deadline: deadline}
	cfg.Sharding.Role, cfg.Sharding.Shards = hostRole, 10
	trips, err := troupe.Saga(n.Node, "trip", []saga.Step[job]{step}, cfg)
	// The caller waits for the result, so its requests start the saga on each successor.
	return func(ctx context.Context, id string) error {
		_, err := trips.Run(ctx, id, job{id})
		return err
	}, err
}

func projections(n *node) (submitFunc, error) {
	submit, _, err := startProjection(n, n.handleHere)
	return submit, err
}

func startProjection(n *node, handle submitFunc) (_ submitFunc, ref actor.Ref[projection.Command], _ error) {
	accounts, err := eventSourced(n, "account", func(do effects, command any) effect { return do.Persist(job{command.(order).ID}) })
	if err != nil {
		return nil, ref, err
	}
	ref, err = troupe.Projection(n.Node, "totals", accounts, func(ctx context.Context, events []projection.Event) error {
		for _, e := range events {
			if err := handle(ctx, e.Value.(job).ID); err != nil {
				return err
			}
		}
		return nil
	}, troupe.ProjectionConfig{Role: hostRole})
	return ordering(accounts), ref, err
}

func (n *node) handleHere(_ context.Context, id string) error {
	n.handle(id)
	return nil
}

// handleInEntity returns a function that has an item handled by an entity, which may run on any host.
func handleInEntity(n *node) (submitFunc, error) {
	clerks, err := eventSourced(n, "clerk", func(do effects, command any) effect {
		return persistence.Reply(n.decideJob(do, job{command.(order).ID}), command.(order), struct{}{})
	})
	return func(ctx context.Context, id string) error {
		_, err := actor.Ask(ctx, clerks.Ref(id), order{ID: id})
		return err
	}, err
}

func askingSagas(n *node) (submitFunc, error) {
	handle, entityErr := handleInEntity(n)
	submit, err := startSagas(n, 0, saga.Step[job]{
		Name: "book", Retry: saga.Retry{Attempts: 100},
		Do: func(ctx context.Context, _ saga.Call, j *job) error { return handle(ctx, j.ID) },
	})
	return submit, errors.Join(entityErr, err)
}

func askingProjections(n *node) (submitFunc, error) {
	handle, entityErr := handleInEntity(n)
	submit, _, err := startProjection(n, handle)
	return submit, errors.Join(entityErr, err)
}

func (n *node) consume(_ *actor.Context, msg any) {
	if d, ok := msg.(delivery.Delivery[job]); ok {
		n.handle(d.Message.ID)
		d.Confirm()
	}
}

func entityDeliveries(inPreStart bool) func(n *node) (submitFunc, error) {
	return func(n *node) (submitFunc, error) {
		accept, err := delivery.Accept[job](n.System(), delivery.ConsumerConfig{})
		if err != nil {
			return nil, err
		}
		inboxes, err := troupe.Sharded(n.Node, "inbox", func(e *troupe.Entity) actor.Receiver[any] {
			return plain{receive: n.consume, start: func(*actor.Context) error {
				if inPreStart {
					n.handle(e.ID())
				}
				return nil
			}}
		}, sharding.Config[any]{Role: hostRole, Shards: 10, Options: []actor.SpawnOption{accept}})
		if err != nil || n.HasRole(hostRole) {
			return nil, err
		}
		producer, err := delivery.NewEntityProducer[job](n.System(), "jobs", inboxes, delivery.EntityConfig{})
		return func(ctx context.Context, id string) error { return producer.Send(ctx, id, job{id}) }, err
	}
}

func deliveries(workPulling bool) func(n *node) (submitFunc, error) {
	return func(n *node) (submitFunc, error) {
		if !n.HasRole(hostRole) {
			producer, err := delivery.NewProducer[job](n.System(), "jobs", delivery.ProducerConfig{WorkPulling: workPulling})
			return func(ctx context.Context, id string) error { return producer.Send(ctx, job{id}) }, err
		}
		_, err := actor.SpawnTyped(n.System(), "consumer", func() actor.Receiver[any] {
			return plain{receive: n.consume, start: func(ctx *actor.Context) error {
				_, err := delivery.Consume[job](ctx, n.System().RefAt(n.front.Addr(), "/user/jobs"), delivery.ConsumerConfig{})
				return err
			}}
		})
		return nil, err
	}
}
