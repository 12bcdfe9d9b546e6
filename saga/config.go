package saga

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// Config defines one saga type. Name, Steps, Journal and Reminders are required.
//
// The state type S needn't be registered. The state is stored as JSON of at most 256 KiB, so its
// fields must be exported.
type Config[S any] struct {
	// Name is the name of the saga type, such as "checkout": 1 to 32 letters, digits, - and _. It
	// must never change, because "saga-" + Name is the kind under which the sagas' entities,
	// persistence ids and reminders are stored.
	Name string
	// Steps lists the saga's 1 to 256 steps, in order. A new release may add steps, conditions and
	// successors anywhere; sagas that have already begun continue without these additions.
	Steps []Step[S]
	// Finally is an action that runs at the end of every saga, after the last step or the last
	// compensation. [Call].Outcome indicates which of the two happened. Set its Name and Do, and
	// optionally Timeout, Retry, Limit, LimitKey and Inactive. The saga ends when the action has
	// succeeded. Neither the Deadline nor a cancellation interrupts the action, and if it fails
	// permanently, the saga is parked. Default: none. A change applies only to new sagas.
	Finally Step[S]
	// MaxVisits is how many times a saga may run the same step in a loop, 1 to 10,000. A saga that
	// would exceed it is compensated with [ErrMaxVisits]. Default 100. A higher value allows longer
	// loops, but each recovery has to read all their events.
	MaxVisits int
	// MaxConcurrentSteps limits how many actions and compensations of this saga type run at once on
	// a node. Further ones are queued in the order of their arrival. Time in the queue counts
	// towards the saga's Deadline, but not towards the step's Timeout or attempts. Default 0: no
	// limit. A lower value protects the services that the steps call, but delays sagas. For a bound
	// on the whole cluster, see [Step].Limit.
	//
	// A step that waits for another saga of the same type keeps its slot. If such steps occupy all
	// slots, no saga continues until they time out. A last step without a compensation stays in the
	// queue and is repeated even after the Deadline, if an earlier attempt of it may have
	// succeeded.
	MaxConcurrentSteps int
	// Deadline is how long a saga may take. After that time, the saga is compensated with the cause
	// [ErrDeadline], or parked if its last step has no compensation and may have taken effect. The
	// deadline doesn't apply to the compensations. Default 0: no limit. A change applies only to new
	// sagas. If a step has a [Limit], also set its [Step].LimitTimeout.
	Deadline time.Duration
	// KeepFor is how long a finished saga is kept before it is deleted automatically, as if by
	// [Type.Delete]. Default 0: sagas are kept. Setting it costs one reminder and one deletion for
	// each saga. Sagas that finished while it was 0 are never deleted automatically. In PostgreSQL
	// and SQLite, it also adds an index to the journal, with which [Type.List] skips deleted sagas.
	KeepFor time.Duration
	// Journal stores the sagas' events, and records which sagas must be restarted after a crash.
	Journal persistence.Journal
	// Reminders stores the wake-up times of waiting sagas, and the index of unfinished sagas that
	// aren't in memory. All nodes must use the same store, and it must be as durable as the
	// Journal.
	Reminders reminder.Store
	// Sharding holds the sharding settings of the sagas' entities, such as Role, Shards and Leases.
	// Leave Name, New and the passivation settings unset. Default of Remember: the Journal.
	Sharding sharding.Config[any]
}

// Limits on the lengths of names and ids, on the numbers of steps, attempts and visits, and on the
// JSON size of a state and of a signal, in bytes.
const (
	nameMax     = 32
	maxStepName = 64
	maxSteps    = 256
	maxAttempts = 10_000
	visitsMax   = 10_000
	maxID       = 170
	maxState    = 256 << 10
	maxSignal   = 64 << 10
)

// Validate returns an error for the first field that is missing or out of range. It wraps
// persistence.ErrInvalid.
func (c Config[S]) Validate() error { return c.settings().validate() }

// settings is the non-generic form of [Config], so that its methods aren't compiled again for each
// state type.
type settings struct {
	state             reflect.Type
	Name              string
	Steps             []step
	Deadline, KeepFor time.Duration
	Journal           persistence.Journal
	Reminders         reminder.Store
	Sharding          sharding.Config[any]

	Finally                       step
	MaxVisits, MaxConcurrentSteps int
}

func (c Config[S]) settings() *settings {
	steps := make([]step, len(c.Steps))
	for i, s := range c.Steps {
		steps[i] = s.untyped()
	}
	return &settings{
		reflect.TypeFor[S](), c.Name, steps, c.Deadline, c.KeepFor, c.Journal, c.Reminders, c.Sharding,
		c.Finally.untyped(), c.MaxVisits, c.MaxConcurrentSteps,
	}
}

func (c *settings) validate() error {
	if err := c.check(); err != nil {
		return fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
	}
	return nil
}

func (c *settings) check() error {
	switch {
	case !validName(c.Name, nameMax):
		return fmt.Errorf("the Name is %.100q; want 1 to %d letters, digits, - and _", c.Name, nameMax)
	case len(c.Steps) == 0 || len(c.Steps) > maxSteps:
		return fmt.Errorf("there are %d Steps; want 1 to %d", len(c.Steps), maxSteps)
	case !slices.ContainsFunc(c.Steps, func(s step) bool { return !s.Inactive }):
		return errors.New("all Steps are Inactive; want at least one for new sagas")
	case c.Deadline < 0 || c.KeepFor < 0:
		return fmt.Errorf("the Deadline is %v and KeepFor is %v; neither can be negative", c.Deadline, c.KeepFor)
	case c.MaxVisits < 0 || c.MaxVisits > visitsMax:
		return fmt.Errorf("MaxVisits is %d; want 1 to %d, or 0 for the default", c.MaxVisits, visitsMax)
	case c.MaxConcurrentSteps < 0:
		return fmt.Errorf("MaxConcurrentSteps is %d; want more than 0, or 0 for no limit", c.MaxConcurrentSteps)
	case c.Journal == nil:
		return errors.New("the Journal is missing")
	case c.Reminders == nil:
		return errors.New("the store of Reminders is missing; use a reminder.SQL, or a reminder.Memory in tests")
	case c.Sharding.Name != "" || c.Sharding.New != nil:
		return errors.New("leave Sharding.Name and Sharding.New out; Start and troupe.Saga set them")
	case c.Sharding.Backups != 0:
		return errors.New("sagas are persistent, and recover from their journal: leave Sharding.Backups out")
	}
	if err := checkJSON(c.state); err != nil {
		return fmt.Errorf("the state: %w", err)
	}
	for i, s := range c.Steps {
		if slices.ContainsFunc(c.Steps[:i], func(earlier step) bool { return earlier.Name == s.Name }) {
			return fmt.Errorf("two steps are named %q; give each a name of its own", s.Name)
		}
		if err := cmp.Or(s.check(), c.checkSuccessor(s, "Next", s.Next), c.checkSuccessor(s, "OnTimeout", s.OnTimeout)); err != nil {
			return fmt.Errorf("step %d (%.100q): %w", i+1, s.Name, err)
		}
	}
	if err := c.checkFinally(); err != nil {
		return fmt.Errorf("the action Finally: %w", err)
	}
	return nil
}

// checkSuccessor checks that name is a valid successor of the given step. field is "Next" or
// "OnTimeout", for the error message.
func (c *settings) checkSuccessor(from step, field, name string) error {
	i := slices.IndexFunc(c.Steps, func(s step) bool { return s.Name == name })
	switch {
	case name == "" || name == End:
	case i < 0:
		return fmt.Errorf("its %s is %.100q; want the name of one of the Steps, or saga.End", field, name)
	case c.Steps[i].Inactive && !from.Inactive:
		return fmt.Errorf("its %s is %q, which is Inactive; name that step in the release that activates it", field, name)
	}
	return nil
}

func (c *settings) checkFinally() error {
	f := c.Finally
	switch {
	case f.kind != kindAction || f.Compensate != nil || f.planned().branches():
		return errors.New("it can't wait or have branches, and has no Compensate, If, Next, Choose or OnTimeout")
	case f.LimitTimeout != 0:
		return errors.New("it has no LimitTimeout, because the saga can't end without it")
	case f.Name == "" && f.Do == nil:
		return nil
	case slices.ContainsFunc(c.Steps, func(s step) bool { return s.Name == f.Name }):
		return fmt.Errorf("a step is named %q too; give each a name of its own", f.Name)
	}
	return f.check()
}

func (s step) check() error {
	backoff := s.Retry.Backoff
	switch {
	case !validName(s.Name, maxStepName):
		return fmt.Errorf("want a Name of 1 to %d letters, digits, - and _", maxStepName)
	case s.kind == kindAction && s.Do == nil:
		return errors.New("the action Do is missing")
	case s.kind == kindParallel && s.Do != nil:
		return errors.New("a step with branches has no Do; make that action a branch, or a step of its own")
	case s.kind.waits() && s.Limit != nil:
		return errors.New("a step that waits has no Limit; put it into the step that calls the service")
	case s.LimitKey != nil && s.Limit == nil:
		return errors.New("it has a LimitKey, but its Limit is nil; call troupe.Limit before you create the steps")
	case s.LimitTimeout != 0 && s.Limit == nil:
		return errors.New("it has a LimitTimeout, but its Limit is nil; call troupe.Limit before you create the steps")
	case s.LimitTimeout < 0:
		return fmt.Errorf("the LimitTimeout is %v; want more than 0, or 0 for none", s.LimitTimeout)
	case s.kind.waits() && (s.Do != nil || s.Compensate != nil || s.Timeout != 0 || s.Retry != Retry{}):
		return errors.New("a step that waits has no Do, Compensate, Timeout or Retry; put them into a step of their own")
	case s.OnTimeout != "" && !s.expires:
		return errors.New("only an Await with a timeout can have OnTimeout")
	case s.Timeout < 0:
		return fmt.Errorf("the Timeout is %v; want more than 0, or 0 for the default", s.Timeout)
	case s.Retry.Attempts < 0 || s.Retry.Attempts > maxAttempts:
		return fmt.Errorf("Retry.Attempts is %d; want 1 to %d, or 0 for the default", s.Retry.Attempts, maxAttempts)
	case backoff.Min < 0 || backoff.Max < 0 || backoff.Max > 0 && backoff.Max < backoff.Min:
		return fmt.Errorf("Retry.Backoff is %v to %v; neither can be negative, and the first can't exceed the second", backoff.Min, backoff.Max)
	}
	return s.invalid
}

func validName(name string, most int) bool {
	return name != "" && len(name) <= most && !strings.ContainsFunc(name, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
	})
}

func checkID(id string) error {
	if id == "" || len(id) > maxID || !utf8.ValidString(id) || strings.Contains(id, "\x00") {
		return fmt.Errorf("%w: %w: want an id of 1 to %d bytes of text", persistence.ErrInvalid, sharding.ErrInvalidID, maxID)
	}
	return nil
}
