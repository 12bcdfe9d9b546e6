package actor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// SpawnOption is an option for spawning an actor: [Bounded], [Mailbox], [StashMax], [ShedAsks],
// [Supervise], [Intercept], [Lifetime], [Dedicated] or [Pinned]. If an option is
// repeated, the last one counts; only Intercepts add up. Invalid or contradictory options
// make the spawn fail.
type SpawnOption interface{ applySpawn(*options) }

// spec holds the factory and the options with which an actor was spawned.
type spec struct {
	factory func() Actor
	*options
}

// options holds the values of the spawn options. Actors without options share one
// instance.
type options struct {
	supervise  Supervise
	mailboxMax int
	mailbox    *Mailbox
	stashMax   int
	group      *group
	consumer   handle.Consumer
	intercept  []Intercept
	lifetime   time.Duration
	dedicated  *Dedicated
	pinned     bool
	unique     bool
	shedAsks   bool
	guarded    bool
}

var noOptions = &options{stashMax: stashMaxDefault}

// Options combines opts, in order, into a single option. Use it to spawn many similar actors: if
// the result is their only option, they share one copy of the settings, which is validated only
// once. Options returns an error for invalid or contradictory options. Checks that depend on the
// system, such as the size of a [Dedicated] class, are left to the spawn.
func Options(opts ...SpawnOption) (SpawnOption, error) {
	s, err := newSpec(func() Actor { return nil }, opts)
	if err != nil {
		return nil, err
	}
	return &combined{each: slices.Clone(opts), shared: s.options}, nil
}

// combined is the spawn option that [Options] returns.
type combined struct {
	each   []SpawnOption
	shared *options // validated settings that the actors share; immutable
}

func (c *combined) applySpawn(o *options) {
	for _, one := range c.each {
		one.applySpawn(o)
	}
}

// stashMaxDefault is the stash limit of an actor without a StashMax.
const stashMaxDefault = 10_000

// Bounded limits the mailbox of an actor to that many messages. A message that arrives at
// a full mailbox becomes a dead letter with the reason [DropMailboxFull], and
// [Ref.TryTell] returns an error. Zero means no limit; a negative number makes the spawn
// fail. Messages of the runtime itself, such as timer ticks and Terminated, don't count.
// A [Mailbox] has its own bound.
type Bounded int

func (b Bounded) applySpawn(o *options) { o.mailboxMax = int(b) }

// StashMax limits the stash of an actor. Without it the limit is 10 000 messages. Beyond
// the limit [Context.Stash] fails and the message becomes a dead letter. Zero means that
// nothing can be stashed; a negative number makes the spawn fail.
type StashMax int

func (m StashMax) applySpawn(o *options) { o.stashMax = int(m) }

// UniqueName returns a spawn option by which the caller promises that no other running child of the
// parent has the new actor's name. The runtime then skips its check for duplicates. This spares a
// parent with very many children the index of their names, until a child is looked up by name.
func (direct) UniqueName() SpawnOption { return uniqueName{} }

type uniqueName struct{}

func (uniqueName) applySpawn(o *options) { o.unique = true }

func (s Supervise) applySpawn(o *options) {
	if o.supervise.isDefault {
		s = s.withDefaultBackoff(o.supervise.Backoff)
	}
	o.supervise = s
}

// newSpec combines the factory and the options of a spawn, and returns an error if they
// are invalid.
func newSpec(factory func() Actor, opts []SpawnOption) (spec, error) {
	if factory == nil {
		return spec{}, errors.New("the factory is nil: give a function that makes the actor")
	}
	if len(opts) == 0 {
		return spec{factory: factory, options: noOptions}, nil
	}
	if c, ok := opts[0].(*combined); ok && len(opts) == 1 {
		return spec{factory: factory, options: c.shared}, nil
	}
	s := spec{factory: factory, options: &options{stashMax: stashMaxDefault}}
	for i, o := range opts {
		if isNil(o) {
			return spec{}, fmt.Errorf("option %d is nil", i+1)
		}
		o.applySpawn(s.options)
	}
	return s, s.validate()
}

// CheckOptions returns the error with which a spawn with these options would fail, or
// nil. Use it to check options before a later spawn, as routers do.
func (s *System) CheckOptions(opts ...SpawnOption) error {
	checked, err := newSpec(func() Actor { return nil }, opts)
	if err != nil {
		return err
	}
	return s.checkClass(checked.dedicated)
}

// validate returns an error if options are invalid or contradict each other.
func (o *options) validate() error {
	switch {
	case o.dedicated != nil && o.pinned:
		return errors.New("Dedicated and Pinned contradict each other: an actor runs on the goroutines of a class or on a thread of its own")
	case o.mailboxMax != 0 && o.mailbox != nil:
		return errors.New("Bounded and Mailbox contradict each other: Mailbox.Max is the bound of a Mailbox")
	case o.group == nil && o.supervise.AllForOne:
		return errors.New("Supervise.AllForOne needs a group: pass it to Context.Group")
	}
	if err := notNegative(setting{"Bounded", int64(o.mailboxMax)}, setting{"StashMax", int64(o.stashMax)}, length("Lifetime", o.lifetime)); err != nil {
		return err
	}
	if o.mailbox != nil {
		if err := o.mailbox.validate(); err != nil {
			return err
		}
	}
	if o.dedicated != nil && o.dedicated.Goroutines < 0 {
		return errors.New("Dedicated.Goroutines must not be negative")
	}
	return o.supervise.validate()
}

func (m Mailbox) validate() error {
	switch {
	case m.Overflow > BlockSender:
		return fmt.Errorf("Mailbox.Overflow is %d, which is unknown", m.Overflow)
	case m.Max == 0 && m.Overflow != DropNewest:
		return errors.New("Mailbox.Overflow says what happens beyond Mailbox.Max, which is not set")
	}
	return notNegative(setting{"Mailbox.Max", int64(m.Max)}, length("Mailbox.Wait", m.Wait))
}

func (s Supervise) validate() error {
	return cmp.Or(notNegative(length("Supervise.Within", s.Within)), s.Backoff.Validate("Supervise.Backoff"))
}

// Validate returns an error if b is invalid. name is the name of the setting, for use in the error
// message.
func (b Backoff) Validate(name string) error {
	switch {
	case b.Max != 0 && b.Max < b.Min:
		return fmt.Errorf("%s.Max is %v, less than Min, which is %v", name, b.Max, b.Min)
	case b.Max > 0 && b.Min == 0:
		return fmt.Errorf("%s.Max is %v, and there is no Min to begin with", name, b.Max)
	}
	return notNegative(length(name+".Min", b.Min), length(name+".Max", b.Max))
}
