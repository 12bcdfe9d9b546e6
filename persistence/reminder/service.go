package reminder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// Service sets, cancels and delivers the reminders of one entity type, whose entities accept
// messages of type M. Create one with [New]. All methods are safe for concurrent use.
type Service[M any] struct{ untyped service }

// service is the non-generic implementation of [Service].
type service struct {
	cfg    settings
	sys    *actor.System
	count  *counter
	table  *table
	health health
	// daemon holds the workers' *sharding.Daemon[signal], or nil before Start. It is untyped so
	// that importing packages needn't instantiate that generic type.
	daemon atomic.Value
}

// counter numbers the reminders that are set in one actor system. Together with the system's UID,
// the number makes each revision unique.
type counter struct{ atomic.Uint64 }

// storeTimeout is how long a call of the store may take.
const storeTimeout = 10 * time.Second

// New returns the reminder service for one entity type, or an error if cfg is invalid. Reminders
// can be set immediately. To have them delivered, call [Service.Start] after the entities' sharding
// has started.
func New[M any](sys *actor.System, cfg Config[M]) (*Service[M], error) {
	s := &Service[M]{}
	if err := s.untyped.init(sys, cfg.settings()); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *service) init(sys *actor.System, cfg settings) error {
	err := cfg.validate()
	if err == nil {
		err = Register(sys.Registry())
	}
	if err != nil {
		return fmt.Errorf("reminders %q: %w", cfg.Name, err)
	}
	s.cfg, s.sys, s.table = cfg, sys, &table{kind: cfg.Name, store: cfg.Store}
	s.health.report = func(err error) { component.FaultsOf(sys).Set(component.ReminderStoreDown, cfg.Name, err) }
	s.health.reportFailing = func(err error) { component.FaultsOf(sys).Set(component.RemindersFailing, cfg.Name, err) }
	component.SetReminderLister(sys, cfg.Name, s.entries)
	s.count, err = actor.Extension(sys, func(*actor.System) (*counter, error) { return &counter{}, nil })
	return err
}

var errNoEntity = errors.New("start reminders: the function that returns an entity's ref is nil: pass the Ref method of the entities' sharding")

// Start makes this node take part in delivering reminders. The function entity returns the ref for
// an entity id; pass the Ref method of the entities' sharding, which must have started. Start
// doesn't block. It fails for the same reasons as sharding.StartDaemon.
func (s *Service[M]) Start(cl *cluster.Cluster, entity func(id string) actor.Ref[M]) error {
	if entity == nil {
		return errNoEntity
	}
	return s.untyped.start(cl, func(id string) actor.PID { return entity(id).PID() })
}

func (s *service) start(cl *cluster.Cluster, entity func(id string) actor.PID) error {
	send := func(ctx *actor.Context, id string, d Delivery, then func(error)) {
		to, msg, err := s.address(entity, id, d)
		if err != nil {
			then(err)
			return
		}
		actor.AskAsThen(ctx, to, msg, func(_ Done, err error) { then(err) })
	}
	name, role := "reminders-"+s.cfg.Name, cmp.Or(s.cfg.Role, s.roleOfEntities())
	daemon, err := sharding.StartDaemon(cl, sharding.DaemonConfig[signal]{
		Name: name, Role: role, Count: s.cfg.workers(),
		New: func(w sharding.Worker) actor.Receiver[signal] {
			return &worker{table: s.table, health: &s.health, slices: slicesOf(w.Index, w.Count),
				inFlightMax: s.cfg.inFlightMax(), retry: s.cfg.retry(), send: send}
		},
	})
	if err == nil && role != s.cfg.Role {
		// Nodes of release 0.11 declare no role here. Declaring the inherited role would keep new nodes
		// unready in a rolling update.
		count := []membership.Setting{{Key: "Count", Value: strconv.Itoa(s.cfg.workers())}}
		declare := clusteraccess.Of(cl.System()).Declare
		err = errors.Join(declare(clusteraccess.Declaration{Kind: "sharding", Name: name, Should: count}),
			declare(clusteraccess.Declaration{Kind: "singleton", Name: "daemon-" + name}))
	}
	if err != nil {
		return fmt.Errorf("reminders %q: %w", s.cfg.Name, err)
	}
	// Mark the name only now: if the start has failed, it may belong to a type of the program.
	component.MarkBuiltInEntityType(cl.System(), name)
	s.daemon.Store(daemon)
	return nil
}

// roleOfEntities returns the role of the sharded entity type named Config.Name, or "" if there is
// none.
func (s *service) roleOfEntities() string {
	for _, region := range component.All[sharding.Region](s.sys) {
		if region.Name() == s.cfg.Name {
			return region.Config().Role
		}
	}
	return ""
}

// address returns the receiver and the message for the delivery d to the entity id. Both come from
// application functions, so a panic is returned as an error: it fails the delivery, not the worker.
func (s *service) address(entity func(string) actor.PID, id string, d Delivery) (to actor.Ref[any], msg any, err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("make the message for %s: panic: %v", id, p.Value) })
	return actor.Narrow[any](entity(id)), s.cfg.Message(d), nil
}

func slicesOf(worker, count int) Slices {
	from, to := persistence.Filter{}.Part(worker, count).Slices()
	return Slices{from, to}
}

func workerOf(slice, count int) int { return ((slice+1)*count - 1) / persistence.SliceCount }

// Set stores r, replacing any reminder with the same entity and name. Once Set has returned nil,
// the reminder will be delivered. After an error, the reminder may or may not be stored; call Set
// again.
//
// If a delivery of the replaced reminder has already begun, that occurrence is still retried until
// it is confirmed, and the new reminder is delivered afterwards. [Service.Cancel] cancels both.
//
// Set blocks until the reminder is stored, ctx is done, or the store hasn't answered for 10 s. The
// error wraps persistence.ErrInvalid if r is invalid.
func (s *Service[M]) Set(ctx context.Context, r Reminder) error {
	return s.untyped.set(ctx, r)
}

func (s *service) set(ctx context.Context, r Reminder) error {
	record, err := s.record(r, "")
	var next time.Time
	if err == nil {
		err = s.call(ctx, func(ctx context.Context) (err error) {
			next, err = s.table.set(ctx, record, r.At.IsZero(), s.sys.Clock().Now())
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("set reminder %s of %s %s: %w", wire.Excerpt(r.Name), s.cfg.Name, wire.Excerpt(r.Entity), err)
	}
	s.notify(r.Entity, next)
	return nil
}

// notify informs the worker responsible for entity that a reminder is due at the time at.
func (s *service) notify(entity string, at time.Time) {
	// If the workers haven't been started on this node, the responsible worker finds the reminder
	// at its next poll.
	if d, ok := s.daemon.Load().(*sharding.Daemon[signal]); ok && d.Count() > 0 {
		d.Ref(workerOf(persistence.SliceOf(entity), d.Count())).Tell(changed{at})
	}
}

// record validates r and converts it to its stored form, with a new revision. effect is the
// reminder's name if an entity's effect is setting it, and otherwise empty.
func (s *service) record(r Reminder, effect string) (Record, error) {
	if r.Cron != "" && r.At.IsZero() {
		// Exclude a match at this instant, which may be the one being handled.
		r.At = s.sys.Clock().Now().Add(time.Nanosecond)
	}
	err := r.check()
	if err == nil && r.Cron != "" {
		r.At, err = s.table.firstMatch(r)
	}
	if err != nil {
		return Record{}, err
	}
	at := r.At.UTC().Round(0) // without its monotonic reading
	out := Record{Key: Key{Entity: r.Entity, Name: r.Name}, Every: r.Every, Occurrence: Occurrence{Due: at, At: at}}
	out.Revision = strconv.FormatUint(s.sys.UID(), 36) + "." + strconv.FormatUint(s.count.Add(1), 36)
	if r.Value != nil {
		out.Type, out.Payload, err = s.sys.Registry().Encode(s.sys.Scope(), nil, r.Value)
	}
	if err == nil && len(out.Payload) > payloadMax {
		err = fmt.Errorf("%w: Value has %d bytes; want at most %d", persistence.ErrInvalid, len(out.Payload), payloadMax)
	}
	return envelope{cron: r.Cron, zone: r.Zone, effect: effect}.wrap(out), err
}

// Cancel removes the named reminder of entity, including any unconfirmed occurrence of an earlier
// reminder that it has replaced. It does nothing if the reminder doesn't exist. A delivery that is
// already in progress may still arrive. Cancel blocks like [Service.Set], and is safe to repeat.
func (s *Service[M]) Cancel(ctx context.Context, entity, name string) error {
	return s.untyped.cancel(ctx, entity, name)
}

func (s *service) cancel(ctx context.Context, entity, name string) error {
	err := s.call(ctx, func(ctx context.Context) error { return s.table.cancel(ctx, Key{Entity: entity, Name: name}) })
	if err != nil {
		return fmt.Errorf("cancel reminder %s of %s %s: %w", wire.Excerpt(name), s.cfg.Name, wire.Excerpt(entity), err)
	}
	return nil
}

// List returns the reminders of entity, sorted by name, with At set to their next due time. If a
// reminder's Value can't be decoded, List returns that reminder with a nil Value, along with an
// error. List blocks like [Service.Set].
func (s *Service[M]) List(ctx context.Context, entity string) ([]Reminder, error) {
	return s.untyped.list(ctx, entity)
}

func (s *service) list(ctx context.Context, entity string) ([]Reminder, error) {
	records, err := s.records(ctx, entity)
	if err != nil {
		return nil, fmt.Errorf("list the reminders of %s %s: %w", s.cfg.Name, wire.Excerpt(entity), err)
	}
	var all []Reminder
	var errs []error
	for _, r := range records {
		e, _, _ := unwrap(r) // valueOf returns the error
		if e.replaced != "" {
			continue
		}
		r.Name = nameOf(r)
		value, err := valueOf(s.sys, r)
		if err != nil {
			errs = append(errs, fmt.Errorf("reminder %q of %s %q: %w", r.Name, s.cfg.Name, entity, err))
		}
		all = append(all, Reminder{Entity: r.Entity, Name: r.Name, At: r.Due, Every: r.Every, Value: value, Cron: e.cron, Zone: e.zone})
	}
	slices.SortStableFunc(all, func(a, b Reminder) int { return strings.Compare(a.Name, b.Name) })
	return all, errors.Join(errs...)
}

func (s *service) records(ctx context.Context, entity string) (records []Record, err error) {
	err = s.call(ctx, func(ctx context.Context) (err error) {
		records, err = s.cfg.Store.List(ctx, s.cfg.Name, entity)
		return err
	})
	return records, err
}

// call runs work, which accesses the store, with a timeout of storeTimeout.
func (s *service) call(ctx context.Context, work func(ctx context.Context) error) error {
	ctx, end := limited(ctx, s.sys.Clock())
	defer end()
	err := work(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// limited returns a context for one store call, which is cancelled after storeTimeout. The caller
// must call end to release it.
func limited(ctx context.Context, clock actor.Clock) (limited context.Context, end func()) {
	if _, turn := ctx.(*actor.Context); turn {
		ctx = context.Background() // the actor can't stop before this returns, and other goroutines must not use its Context
	}
	limited, cancel := context.WithCancelCause(context.WithValue(ctx, byService{}, true))
	timer := clock.AfterFunc(storeTimeout, func() { cancel(errStoreTimeout) })
	return limited, func() { timer.Stop(); cancel(nil) }
}

var errStoreTimeout = fmt.Errorf("%w: no answer within %v", persistence.ErrUnavailable, storeTimeout)

func valueOf(sys *actor.System, r Record) (any, error) {
	_, r, err := unwrap(r)
	if err != nil || r.Type == "" {
		return nil, err
	}
	return sys.Registry().Decode(sys.Scope(), r.Type, r.Payload)
}
