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
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/askoutcome"
	"github.com/troupe-go/troupe/internal/base/logging"
	"github.com/troupe-go/troupe/internal/clustered/erasures"
	"github.com/troupe-go/troupe/internal/clustered/redact"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/errclass/clusterclass"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// Type is one type of sagas as operators see it, without the Go type of its state. Its methods reach the
// sagas of all nodes, and are safe for concurrent use.
//
// Methods that change a saga repeat their request until it is answered, ctx ends, or 30 s have passed. After
// such a failure the change may or may not be stored, and the call can be repeated.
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
	sends    atomic.Uint64 // the calls of Send
	failing  failing
	logged   logging.Causes
	indexErr atomic.Pointer[error]
	counts   struct {
		started, completed, compensated, failures atomic.Uint64
		parked, overdue                           atomic.Int64
	}
}

const (
	// storeTimeout limits a call of a store, and askTimeout one try of a request.
	storeTimeout = 10 * time.Second
	askTimeout   = 5 * time.Second
	// callTimeout limits all tries of a request.
	callTimeout = 30 * time.Second
	// maxRecoveries is above the default of package persistence, because each new saga begins with a
	// recovery that only claims its id, and a journal commits concurrent claims together.
	maxRecoveries = 256
)

// Start starts one type of sagas on this node. The node runs sagas if it has the role in cfg.Sharding, and
// can begin and operate them in any case. Start doesn't block. It fails if the config is invalid, or if the
// node has started the name before. The sagas move to other nodes when this one leaves.
func Start[S any](cl *cluster.Cluster, cfg Config[S]) (*Sagas[S], error) {
	t, err := start(cl, cfg.settings())
	if err != nil {
		return nil, fmt.Errorf("start sagas %q: %w", cfg.Name, err)
	}
	return &Sagas[S]{t}, nil
}

func start(cl *cluster.Cluster, cfg *settings) (*Type, error) {
	sys, kind := cl.System(), "saga-"+cfg.Name
	types, err := started.On[*Type](sys)
	if err = cmp.Or(err, cfg.validate(), Register(sys.Registry())); err != nil {
		return nil, err
	}
	t := &Type{
		guard: crashloop.Of(cl.System()),
		name:  cfg.Name, release: releaseOf(cfg), timeLimit: cfg.Deadline, keepFor: cfg.KeepFor, sys: sys, cluster: cl,
		journal: cfg.Journal, permits: persistence.NewPermits(maxRecoveries), index: index{kind, cfg.Reminders},
		limiter: limiter{most: cfg.MaxConcurrentSteps},
	}
	found, err := types.Start(cfg.Name, started.Settings{Messages: cfg.state}, func() (*Type, error) {
		return t, t.start(cfg.Sharding)
	})
	if err == nil && found != t {
		err = errors.New("this node has started them already; pass the result of the first Start or troupe.Saga around")
	}
	return t, err
}

func (t *Type) start(entities sharding.Config[any]) (err error) {
	kind := t.index.kind
	if err := redact.Declare(t.sys, kind, redact.Kind{State: t.release.state}); err != nil {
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
	removed := func() []membership.Tombstone { return t.cluster.State().Tombstones() }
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
	if err := t.reminders.Start(t.cluster, t.entities.Ref); err != nil {
		return err
	}
	_, err = actor.SpawnTyped(t.sys.Internal(), kind, func() actor.Receiver[any] { return &monitor{Type: t} })
	return err
}

// Types returns the types of sagas that were started on a system, sorted by name.
func Types(sys *actor.System) []*Type { return started.All[*Type](sys) }

func (t *Type) persistenceID(id string) string { return t.index.kind + "/" + id }

// limited returns a context that ends after d by the system's clock. The caller must call end.
func (t *Type) limited(ctx context.Context, d time.Duration) (limited context.Context, end func()) {
	if _, turn := ctx.(*actor.Context); turn {
		ctx = context.Background() // other goroutines must not use an actor's Context
	}
	limited, cancel := context.WithCancelCause(ctx)
	timer := t.sys.Clock().AfterFunc(d, func() { cancel(fmt.Errorf("%w: no answer within %v", actor.ErrTimeout, d)) })
	return limited, func() { timer.Stop(); cancel(nil) }
}

// ask sends a request to a saga until it is answered. It also repeats a signal for a full inbox.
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
			// Senders that were refused together must not return together, or each round would
			// admit only as many signals as the inbox holds.
			delay = delay/2 + time.Duration(t.sys.Rand(fmt.Sprint(r.Token, "/", tries)).Int64N(int64(delay/2)))
		case err == nil && a.Refusal != nil:
			return a, a.Refusal.restore(t.sys.Registry())
		}
		if err == nil || ctx.Err() != nil || due(giveUp, t.sys.Clock().Now()) {
			return a, err
		}
		if ended := t.pause(ctx, delay); ended != nil {
			if isInboxFull(a.Refusal) { // no request is under way, so the timeout leaves no doubt
				ended = askoutcome.Unsent(ended)
			}
			return a, fmt.Errorf("%w; the last try: %w", ended, err)
		}
		doubt = doubt || clusterclass.Of(err) != errclass.NotDone
	}
}

// afterEarlierRequest keeps the refusal of a request from passing for proof that the whole call had no effect.
func afterEarlierRequest(err error) error {
	if clusterclass.Of(err) == errclass.NotDone {
		return fmt.Errorf("%w; after an earlier request, the %w", err, persistence.ErrInDoubt)
	}
	return err
}

// pause lets the time d pass. It returns an error if ctx or the system has ended.
func (t *Type) pause(ctx context.Context, d time.Duration) error {
	if t.sys.Stopped().IsOpen() {
		return actor.ErrStopped
	}
	return await.Sleep(ctx, t.sys, d)
}

// wrap adds the call and the saga to an error, unless it is nil.
func (t *Type) wrap(call, id string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s saga %s %.200q: %w", call, t.name, id, err)
}
