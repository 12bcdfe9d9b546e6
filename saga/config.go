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

// Config describes one type of sagas. Name, Steps, Journal and Reminders are required.
//
// The state S needs no registration. It is stored as JSON of at most 256 KiB, so its fields must be exported.
type Config[S any] struct {
	// Name is the type of the sagas, such as "checkout": 1 to 32 letters, digits, - and _. It must never
	// change. The entities, their persistence ids and their reminders have the kind "saga-" + Name.
	Name string
	// Steps are the steps in their order, 1 to 256. A release may add steps, conditions and successors anywhere;
	// sagas that have begun continue without them.
	Steps []Step[S]
	// Finally is an action that runs after the last step or the last compensation; [Call].Outcome says which. It has a Name and
	// a Do, and may have a Timeout, a Retry and Inactive. The saga ends when the action has succeeded. Neither the Deadline nor a
	// cancellation interrupts the action, and if it fails permanently, the saga is parked. Default: none. A change applies to new sagas.
	Finally Step[S]
	// MaxVisits is how often a saga may visit one step, 1 to 10,000. Instead of a further visit, the saga is compensated with
	// [ErrMaxVisits]. Default 100. A higher value allows longer loops, whose events each recovery reads.
	MaxVisits int
	// MaxConcurrentSteps is how many actions and compensations of this type run at once on a node. Further ones wait in the order
	// of their arrival; the wait counts towards the Deadline, but not towards their Timeout or attempts. Default 0: no limit.
	// A lower value protects the services that the steps call, and delays sagas. A step that waits for another saga of its type
	// keeps its permit meanwhile; if such steps have all permits, no saga continues before their Timeout. A last step without a
	// compensation, if an earlier attempt may have succeeded, keeps its place after the Deadline, and is repeated.
	MaxConcurrentSteps int
	// Deadline is how long a saga may take. After that time it is compensated with [ErrDeadline], which
	// itself has no time limit. Default 0: no limit. A change applies to new sagas.
	Deadline time.Duration
	// KeepFor is how long after its end a saga is deleted, as by [Type.Delete]. Default 0: sagas are kept.
	// With a value, each saga costs a reminder and a deletion. It applies to sagas that end from now on.
	KeepFor time.Duration
	// Journal stores the events of the sagas, and which sagas are at work.
	Journal persistence.Journal
	// Reminders stores when sagas wake up, and the index of those that aren't in memory. All nodes must use
	// the same store, and it must be as durable as the Journal.
	Reminders reminder.Store
	// Sharding has settings of the entities, such as Role, Shards and Leases. Leave Name, New and the
	// settings of passivation out. Default of Remember: the Journal.
	Sharding sharding.Config[any]
}

// Limits of a config and of a saga.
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

// settings is a [Config] without the type of its state. Its methods are compiled once.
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

// checkSuccessor checks the name in a field of the step from.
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
		return errors.New("it can't wait, and has no Compensate, If, Next, Choose or OnTimeout")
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
	case s.kind != kindAction && (s.Do != nil || s.Compensate != nil || s.Timeout != 0 || s.Retry != Retry{}):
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
