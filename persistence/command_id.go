package persistence

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence/internal/remind"
)

// Identified is a command with an id. An actor remembers the ids of its recent commands that stored
// events. It answers a duplicate with the original reply, and doesn't pass it to Decide; see
// [Config].RememberCommands. The method may have a pointer receiver, even if the command is a value.
//
// The id of a delivery is an exception. That concerns a command that has a method Confirm(), contains a
// delivery.Delivery, or returns a copy of its id. A program may confirm a delivery later than it stores
// it, and then needs the redelivery. So the id counts only if Config.RememberCommands is set. The actor
// then confirms a duplicate, and replies only if it arrived in an ask. If a forwarder receives that
// reply, it must confirm the delivery itself, because it may have more to do. If a delivery produced no
// events, its duplicates still reach Decide, unless its producer is durable and the actor has deleted its
// data in the meantime.
//
// A delivery.Delivery that the actor has stored or confirmed isn't its own duplicate, so a second command
// may carry the same value. Of the commands that another actor forwards or asks, and of those with only a
// copy of the id, the actor stores one of each type. It refuses a command that holds several deliveries,
// and has the id of one.
//
// Replicas, and actors with SkipRecovery, can't remember ids. They log the mistake "command-id" once
// for each type of command that has one.
type Identified interface {
	// CommandID returns the same value each time the command is sent, and another one for any
	// other command.
	CommandID() CommandID
}

// CommandID identifies a command across retries. A command with the zero CommandID isn't
// deduplicated.
type CommandID struct {
	// Key identifies the command. For example, it can be a random string that the sender generates
	// once and uses for every attempt. If Number is set, Key identifies the sender instead. It has
	// at most 1,024 bytes.
	Key string
	// Number is for senders that number their commands from 1, and send the next one when the
	// last one is done. An actor remembers only the last number of such a sender, so the sender
	// takes a single place among the remembered commands. A Number needs a Key.
	Number uint64
}

// check returns an error if the key is missing, too long or reserved, or if storing the id takes the append
// over journals.AppendMax. events is the number of events in the append, including the one that stores the
// id.
func (id CommandID) check(events int) error {
	switch {
	case id.Key == "" && id.Number != 0: // ignoring the id would apply a retry twice
		return fmt.Errorf("%w: the CommandID of the command has a Number but no Key: put the name of the sender into Key, "+
			"or return the zero CommandID for a command that needs no id", ErrInvalid)
	case len(id.Key) > journals.IDMax:
		err := fmt.Errorf("%w: the key of the command has %d bytes, at most %d are allowed", ErrInvalid, len(id.Key), journals.IDMax)
		return errclass.Mark(err, errclass.ErrCommandKey)
	case id.Key == journals.PositionsKey || strings.HasPrefix(id.Key, erasedKey):
		return fmt.Errorf("%w: the key %q of the command is reserved", ErrInvalid, id.Key)
	case id.Key != "" && events == journals.AppendMax+1:
		return fmt.Errorf("%w: a command with %d events, at most %d are allowed if it is remembered", ErrInvalid, events-1, journals.AppendMax-1)
	}
	return nil
}

// isOccurrence reports whether id identifies an occurrence of a reminder.
func (id CommandID) isOccurrence() bool { return strings.HasPrefix(id.Key, remind.KeyPrefix) }

// entryKey returns the key and the origin under which id is stored.
func (id CommandID) entryKey() entryKey {
	if id.isOccurrence() {
		return entryKey{id.Key, journals.NewOrigin(journals.Reminder, 0)}
	}
	key, origin := journals.SplitKey(id.Key)
	return entryKey{key, origin}
}

// confirmer is a command that its sender repeats until it is confirmed, such as a delivery.Delivery.
type confirmer interface{ Confirm() }

// idSource specifies how an entity obtains the ids of one type of commands.
type idSource uint8

const (
	noID          idSource = iota // the type has no id, or its id doesn't count
	valueMethod                   // the type is Identified
	pointerMethod                 // only a pointer to the type is Identified
)

// prepareIDs determines which commands the entity remembers, and how it obtains their ids.
func (s *storage) prepareIDs() {
	s.window = s.limitsOfWindow()
	commands := reflect.TypeOf(s.behaviour.commandVariable()).Elem()
	s.commandsAreReferences = commands.Kind() == reflect.Interface || commands.Kind() == reflect.Pointer
	switch {
	case s.readOnly() && s.window.policy == remembersNothing: // it needs no ids, and no warning about them
	case commands.Kind() == reflect.Interface:
		s.mixedCommands = true
	default:
		s.idSource = s.idSourceOf(commands)
	}
}

// idSourceOf returns how the entity obtains the ids of commands with the type t. Each system examines
// a type only once, and then warns if the type has a CommandID method that can have no effect.
func (s *storage) idSourceOf(t reflect.Type) idSource {
	if t == nil {
		return noID
	}
	examined := &s.counts.idSources[s.window.policy]
	if known, ok := examined.Load(t); ok {
		return known.(idSource)
	}
	source := methodOf(t)
	s.checkIdentified(t, source)
	if s.window.policy == remembersNothing || s.window.policy == remembersByDefault && isDelivery(t, nil) {
		source = noID
	}
	examined.Store(t, source)
	return source
}

// methodOf reports whether t, or a pointer to it, has the method of [Identified].
func methodOf(t reflect.Type) idSource {
	switch identified := reflect.TypeFor[Identified](); {
	case t.Implements(identified):
		return valueMethod
	case reflect.PointerTo(t).Implements(identified):
		return pointerMethod
	}
	return noID
}

// isDelivery reports whether t has an id and a method Confirm, or has a field of such a type. A command
// that keeps its delivery in a named field needs the redelivery just as one that embeds it does. around
// lists the types that contain t, to prevent endless recursion.
func isDelivery(t reflect.Type, around []reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if methodOf(t) != noID && reflect.PointerTo(t).Implements(reflect.TypeFor[confirmer]()) {
		return true
	}
	if t.Kind() != reflect.Struct || slices.Contains(around, t) {
		return false
	}
	for field := range t.Fields() {
		if isDelivery(field.Type, append(around, t)) {
			return true
		}
	}
	return false
}

// commandForFilters returns the current command, or a pointer to it, which has the same methods and
// needs no allocation.
func (e *entity) commandForFilters() any {
	if e.store.commandsAreReferences {
		return e.currentCommand().Interface()
	}
	return e.store.behaviour.commandVariable()
}

// identify returns the id under which the entity remembers a command and its [CommandID.entryKey], or
// zero values. command is a result of [entity.commandForFilters].
func (e *entity) identify(ctx *actor.Context, command any) (CommandID, entryKey) {
	source := e.store.idSource
	if e.store.mixedCommands {
		source = e.store.idSourceOf(reflect.TypeOf(command))
	}
	if source == noID {
		return CommandID{}, entryKey{}
	}
	identified, ok := command.(Identified)
	if !ok { // a value in an interface has no address, so the method needs a copy
		pointer := reflect.New(reflect.TypeOf(command))
		pointer.Elem().Set(reflect.ValueOf(command))
		identified = pointer.Interface().(Identified)
	}
	id := identified.CommandID()
	if id.Key == "" {
		return id, entryKey{}
	}
	k := id.entryKey()
	isCopiedDelivery := k.origin.IsDelivery() && e.store.window.policy != remembersAsDeclared // a delivery's id counts only with RememberCommands
	if isCopiedDelivery || id.isOccurrence() && !mayBeReminder(ctx, command) {
		return CommandID{}, entryKey{}
	}
	return id, k
}

// mayBeReminder reports whether command, which carries an occurrence, has arrived as reminders do: in an
// ask that awaits reminder.Done. Any other such command is the program's own, such as the result of a call
// or a message to another entity, and must not be taken for a duplicate.
func mayBeReminder(ctx *actor.Context, command any) bool {
	sender := ref.PeekSender(ctx)
	return ref.IsAsker(sender) && relay.StepOf(sender) == nil && remind.AwaitsDone(reflect.TypeOf(command))
}
