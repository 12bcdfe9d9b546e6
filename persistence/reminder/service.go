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
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/reminderlist"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// Service has the reminders of one type of entities, which take messages of type M. Make one
// with [New]. All methods are safe for concurrent use.
type Service[M any] struct{ untyped service }

// service is a [Service] without the type of its messages.
type service struct {
	cfg    settings
	sys    *actor.System
	count  *counter
	table  *table
	health health
	daemon atomic.Value // a *sharding.Daemon[signal], which users needn't compile; nil: not started
}

// counter counts the reminders that were set through a system.
type counter struct{ atomic.Uint64 }

// storeTimeout is how long a call of the store may take.
const storeTimeout = 10 * time.Second

// New returns the service for one type of entities. They can set reminders at once; for
// deliveries, call [Service.Start] when their sharding has started. New fails if the config
// is out of range.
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
	s.health.report = func(err error) { condition.Of(sys).Set(condition.ReminderStoreDown, cfg.Name, err) }
	s.health.reportFailing = func(err error) { condition.Of(sys).Set(condition.RemindersFailing, cfg.Name, err) }
	reminderlist.Set(sys, cfg.Name, s.entries)
	s.count, err = actor.Extension(sys, func(*actor.System) (*counter, error) { return &counter{}, nil })
	return err
}

// Start makes this node take part in the deliveries. entity returns the ref to an entity;
// it is the method Ref of the entities' sharding, which must have started. Start doesn't
// block. It fails for the same reasons as sharding.StartDaemon.
func (s *Service[M]) Start(cl *cluster.Cluster, entity func(id string) actor.Ref[M]) error {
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
		// Release 0.3 declares no role here. Declaring the inherited role would keep new nodes unready in a rolling update.
		count := []membership.Setting{{Key: "Count", Value: strconv.Itoa(s.cfg.workers())}}
		err = errors.Join(cl.Declare(cluster.Declaration{Kind: "sharding", Name: name, Should: count}),
			cl.Declare(cluster.Declaration{Kind: "singleton", Name: "daemon-" + name}))
	}
	if err != nil {
		return fmt.Errorf("reminders %q: %w", s.cfg.Name, err)
	}
	s.daemon.Store(daemon)
	return nil
}

// roleOfEntities returns the role of the sharding that has the name of the reminders, or "".
func (s *service) roleOfEntities() string {
	for _, region := range sharding.Regions(s.sys) {
		if region.Name() == s.cfg.Name {
			return region.Config().Role
		}
	}
	return ""
}

// address calls functions of the user. If they panic, the delivery fails, not the worker.
func (s *service) address(entity func(string) actor.PID, id string, d Delivery) (to actor.Ref[any], msg any, err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("make the message for %s: panic: %v", id, p.Value) })
	return actor.Narrow[any](entity(id)), s.cfg.Message(d), nil
}

func slicesOf(worker, count int) Slices {
	from, to := persistence.Filter{}.Part(worker, count).Slices()
	return Slices{from, to}
}

func workerOf(slice, count int) int { return ((slice+1)*count - 1) / persistence.SliceCount }

// Set stores a reminder in place of the one with the same entity and name, if there is one.
// Once it has returned nil, the reminder will be delivered. If it fails, the reminder may or
// may not be stored; call it again.
//
// If the delivery of the replaced reminder has begun, that occurrence is still tried until it is
// confirmed, and the new reminder comes after it. [Service.Cancel] ends both.
//
// Set blocks until the reminder is stored, ctx ends, or the store hasn't answered for 10 s.
// Errors wrap persistence.ErrInvalid if the reminder is out of range.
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
		return fmt.Errorf("set reminder %q of %s %q: %w", r.Name, s.cfg.Name, r.Entity, err)
	}
	s.notify(r.Entity, next)
	return nil
}

// notify tells the worker of an entity when it has to look at the store.
func (s *service) notify(entity string, at time.Time) {
	if d, ok := s.daemon.Load().(*sharding.Daemon[signal]); ok && d.Count() > 0 { // otherwise the worker sees it at its next look
		d.Ref(workerOf(persistence.SliceOf(entity), d.Count())).Tell(changed{at})
	}
}

// record returns a reminder in the form in which it is stored. effect is for its [envelope].
func (s *service) record(r Reminder, effect string) (Record, error) {
	if r.Cron != "" && r.At.IsZero() {
		r.At = s.sys.Clock().Now().Add(time.Nanosecond) // not the match that a handler may be called for right now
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

// Cancel removes a reminder, and ends the retries of one that it has replaced. Cancelling one
// that doesn't exist does nothing. One that is being delivered may still arrive. Cancel blocks
// like [Service.Set], and can be repeated.
func (s *Service[M]) Cancel(ctx context.Context, entity, name string) error {
	return s.untyped.cancel(ctx, entity, name)
}

func (s *service) cancel(ctx context.Context, entity, name string) error {
	err := s.call(ctx, func(ctx context.Context) error { return s.table.cancel(ctx, Key{Entity: entity, Name: name}) })
	if err != nil {
		return fmt.Errorf("cancel reminder %q of %s %q: %w", name, s.cfg.Name, entity, err)
	}
	return nil
}

// List returns the reminders of an entity, sorted by name. Their At is when they are due
// next. If a Value can't be decoded, it is nil and the error says why. List blocks like
// [Service.Set].
func (s *Service[M]) List(ctx context.Context, entity string) ([]Reminder, error) {
	return s.untyped.list(ctx, entity)
}

func (s *service) list(ctx context.Context, entity string) ([]Reminder, error) {
	records, err := s.records(ctx, entity)
	if err != nil {
		return nil, fmt.Errorf("list the reminders of %s %q: %w", s.cfg.Name, entity, err)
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

// call runs a call of the store with its time limit.
func (s *service) call(ctx context.Context, work func(ctx context.Context) error) error {
	ctx, end := limited(ctx, s.sys.Clock())
	defer end()
	err := work(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// limited returns a context for one call of the store. The caller must call end.
func limited(ctx context.Context, clock actor.Clock) (limited context.Context, end func()) {
	if _, turn := ctx.(*actor.Context); turn {
		ctx = context.Background() // the actor can't stop before this returns, and other goroutines must not use its Context
	}
	limited, cancel := context.WithCancelCause(context.WithValue(ctx, byService{}, true))
	timer := clock.AfterFunc(storeTimeout, func() { cancel(errSilent) })
	return limited, func() { timer.Stop(); cancel(nil) }
}

var errSilent = fmt.Errorf("%w: no answer within %v", persistence.ErrUnavailable, storeTimeout)

func valueOf(sys *actor.System, r Record) (any, error) {
	_, r, err := unwrap(r)
	if err != nil || r.Type == "" {
		return nil, err
	}
	return sys.Registry().Decode(sys.Scope(), r.Type, r.Payload)
}
