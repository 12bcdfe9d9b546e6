package saga

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/clusterclass"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/ops/logging"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/internal/storage/erasures"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// Type is the handle for inspecting and operating the sagas of one type, without knowing the Go
// type of their state. Its methods reach the sagas on all nodes, and are safe for concurrent use.
//
// Methods that change a saga retry their request until it is answered, ctx is done, or 30 s have
// passed. In the last two cases the change may or may not be stored, and the call can be repeated.
type Type struct {
	name               string
	release            *release
	timeLimit, keepFor time.Duration

	sys       *actor.System
	guard     *crashloop.Guard
	cluster   *cluster.Cluster
	journal   persistence.Journal
	permits   *persistence.Permits
	index     index
	reminders *reminder.Service[any]
	entities  *sharding.Sharding[any]

	local    local
	limiter  limiter
	sends    atomic.Uint64 // counts the calls of Send, to give each a unique token
	failing  failing
	logged   logging.Causes
	indexErr atomic.Pointer[error]
	counts   struct {
		started, completed, compensated, failures atomic.Uint64
		parked, overdue                           atomic.Int64
	}
}

const (
	// storeTimeout limits one call to a store, and askTimeout limits one attempt of a request to a
	// saga.
	storeTimeout = 10 * time.Second
	askTimeout   = 5 * time.Second
	// callTimeout limits the total time of a request to a saga, including retries.
	callTimeout = 30 * time.Second
	// maxRecoveries limits the sagas of one type that recover concurrently on a node. It is higher
	// than the default of package persistence, because the recovery of a new saga only claims its
	// id, and a journal commits concurrent claims together.
	maxRecoveries = 256
)

// Start starts one saga type on this node. The node hosts sagas only if it has the role in
// cfg.Sharding, but any node can begin and operate them. When a host leaves the cluster, its sagas
// move to other nodes. Start doesn't block. It fails if cfg is invalid, or if this node has already
// started a type with the same name.
func Start[S any](cl *cluster.Cluster, cfg Config[S]) (*Sagas[S], error) {
	t, err := start(cl, cfg.settings())
	if err != nil {
		return nil, fmt.Errorf("start sagas %s: %w", wire.Excerpt(cfg.Name), err)
	}
	return &Sagas[S]{t}, nil
}

func start(cl *cluster.Cluster, cfg *settings) (*Type, error) {
	sys, kind := cl.System(), kindOf(cfg.Name)
	types, err := component.RegistryOf[*Type](sys)
	if err = cmp.Or(err, cfg.validate(), Register(sys.Registry())); err != nil {
		return nil, err
	}
	t := &Type{
		guard: crashloop.Of(cl.System()),
		name:  cfg.Name, release: releaseOf(cfg), timeLimit: cfg.Deadline, keepFor: cfg.KeepFor, sys: sys, cluster: cl,
		journal: cfg.Journal, permits: persistence.NewPermits(maxRecoveries), index: index{kind, cfg.Reminders},
		limiter: limiter{most: cfg.MaxConcurrentSteps},
	}
	for _, name := range t.release.limits {
		if !slices.ContainsFunc(permit.All(sys), func(l *permit.Limit) bool { return l.Name() == name }) {
			return nil, fmt.Errorf("%w: a step uses the limit %q, which this node lacks; use the result of troupe.Limit", persistence.ErrInvalid, name)
		}
	}
	found, err := types.Start(cfg.Name, component.Settings{Messages: cfg.state}, func() (*Type, error) {
		return t, t.start(cfg.Sharding)
	})
	if err == nil && found != t {
		err = errors.New("this node has started them already; pass the result of the first Start or troupe.Saga around")
	}
	return t, err
}

func (t *Type) start(entities sharding.Config[any]) (err error) {
	kind := t.index.kind
	if err := reading.DeclareRedactor(t.sys, kind, reading.Redactor{State: t.release.state}); err != nil {
		return err
	}
	if err := component.Put(t.sys, kind, component.DeadlineReader(t.readDeadline)); err != nil {
		return err
	}
	t.reminders, err = reminder.New(t.sys, reminder.Config[any]{Name: kind, Role: entities.Role, Store: t.index.store})
	if err != nil {
		return err
	}
	entities.Name, entities.New = kind, t.newEntity
	if entities.Remember == nil {
		entities.Remember = remember.New(t.journal)
	}
	removed := func() []gossip.Tombstone { return gossip.StateOf(t.cluster.State().State).Tombstones() }
	ledger, err := erasures.Open(t.sys, erasures.Kind{Name: kind, Journal: t.journal, Removed: removed})
	if err != nil {
		return err
	}
	if t.entities, err = sharding.Start(t.cluster, entities); err != nil {
		return err
	}
	if !entities.ProxyOnly && (entities.Role == "" || slices.Contains(t.cluster.Config().Roles, entities.Role)) {
		ledger.Start(func(id string) actor.PID { return t.entities.Ref(id).PID() })
	}
	if err := t.declareReceiver(entities.Role); err != nil {
		return err
	}
	if err := t.reminders.Start(t.cluster, t.entities.Ref); err != nil {
		return err
	}
	_, err = actor.SpawnTyped(access.Spawner(t.sys), kind, func() actor.Receiver[any] { return &monitor{Type: t} })
	return err
}

// kindOf returns the name of the entity type of the sagas with the given name.
func kindOf(name string) string { return sagalist.SagaPrefix + name }

func (t *Type) persistenceID(id string) string { return t.index.kind + "/" + id }

// limited returns a context that is cancelled after d, as measured by the actor system's clock. The
// caller must call end to release it.
func (t *Type) limited(ctx context.Context, d time.Duration) (limited context.Context, end func()) {
	if _, turn := ctx.(*actor.Context); turn {
		ctx = context.Background() // other goroutines must not use an actor's Context
	}
	limited, cancel := context.WithCancelCause(ctx)
	timer := t.sys.Clock().AfterFunc(d, func() { cancel(fmt.Errorf("%w: no answer within %v", actor.ErrTimeout, d)) })
	return limited, func() { timer.Stop(); cancel(nil) }
}

// ask sends r to the saga id, and retries until the saga answers, ctx is done or callTimeout has
// passed. It also retries a signal that was refused because the saga's queue of signals is full.
func (t *Type) ask(ctx context.Context, id string, r request) (_ answer, err error) {
	if err := checkID(id); err != nil {
		return answer{}, err
	}
	giveUp := t.sys.Clock().Now().Add(callTimeout)
	r.FromProgram = true
	doubt := false // an earlier try may have had an effect
	defer func() {
		if doubt {
			err = afterEarlierRequest(err)
		}
	}()
	for tries := 0; ; tries++ {
		try, end := t.limited(ctx, askTimeout)
		a, err := actor.Ask(try, t.entities.Ref(id), r)
		end()
		delay := actor.Backoff{Min: 50 * time.Millisecond, Max: time.Second}.Delay(tries, nil)
		switch {
		case err == nil && isInboxFull(a.Refusal):
			err, r.Distinct = errStillFull, true
			// Add jitter. If all refused senders retried at the same moment, each round would
			// accept only as many signals as the inbox holds.
			delay = delay/2 + time.Duration(t.sys.Rand(fmt.Sprint(r.Token, "/", tries)).Int64N(int64(delay/2)))
		case err == nil && a.Refusal != nil:
			return a, a.Refusal.restore(t.sys.Registry())
		}
		if err == nil || ctx.Err() != nil || due(giveUp, t.sys.Clock().Now()) {
			return a, err
		}
		if ended := t.pause(ctx, delay); ended != nil {
			if isInboxFull(a.Refusal) { // no request is under way, so the timeout leaves no doubt
				ended = asks.MarkUnsent(ended)
			}
			return a, fmt.Errorf("%w; the last try: %w", ended, err)
		}
		doubt = doubt || clusterclass.Of(err) != errclass.NotDone
	}
}

// afterEarlierRequest turns a "not done" error into one that is in doubt. Use it when an earlier
// request of the same call may have had an effect, even though the latest request had none.
func afterEarlierRequest(err error) error {
	if clusterclass.Of(err) == errclass.NotDone {
		return fmt.Errorf("%w; after an earlier request, the %w", err, persistence.ErrInDoubt)
	}
	return err
}

// pause sleeps for d. It returns an error if ctx is done or the actor system has stopped.
func (t *Type) pause(ctx context.Context, d time.Duration) error {
	if t.sys.Stopped().IsOpen() {
		return actor.ErrStopped
	}
	return await.Sleep(ctx, t.sys, d)
}

// wrap prefixes err with call, which is the name of the operation, and with the saga's type and id.
// It returns nil if err is nil.
func (t *Type) wrap(call, id string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s saga %s %.200q: %w", call, t.name, id, err)
}
