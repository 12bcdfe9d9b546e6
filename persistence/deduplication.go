package persistence

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
)

// Identified is a command with an id, by which an actor recognises duplicates if
// [Config].RememberCommands is set.
//
// If the command also has a method Confirm(), as those of package delivery do, the actor calls
// Confirm on a duplicate instead of replying. If such a command produced no events, its duplicates
// still reach Decide, unless the actor has deleted its data in the meantime.
//
// If a CommandID method can have no effect, for example because RememberCommands is 0, the actor
// logs the mistake "command-id" once for the type.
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
	// at most [IDMax] bytes.
	Key string
	// Number is for senders that number their commands from 1, and send the next one when the
	// last one is done. An actor remembers only the last number of such a sender, so the sender
	// takes a single place among the remembered commands.
	Number uint64
}

// check returns an error if the key is too long or reserved, or if storing the id takes the append
// over [AppendMax]. events is the number of events in the append, including the one that stores the
// id.
func (id CommandID) check(events int) error {
	switch {
	case len(id.Key) > IDMax:
		err := fmt.Errorf("%w: the key of the command has %d bytes, at most %d are allowed", ErrInvalid, len(id.Key), IDMax)
		return errclass.Mark(err, errclass.ErrCommandKey)
	case id.Key == journals.PositionsKey || strings.HasPrefix(id.Key, erasedKey):
		return fmt.Errorf("%w: the key %q of the command is reserved", ErrInvalid, id.Key)
	case id.Key != "" && events == AppendMax+1:
		return fmt.Errorf("%w: a command with %d events, at most %d are allowed if it is remembered", ErrInvalid, events-1, AppendMax-1)
	}
	return nil
}

const (
	// HandledName is the name of Troupe's bookkeeping events. They record a command's id and
	// replies, its position in a feed, its changes to reminders, or a durable message. They are
	// stored in the same append as the command's own events, normally before them.
	// [Adapters.Decode] returns no values for them.
	HandledName = "troupe.persistence.Handled.v1"
	// erasedKey is the reserved key of the bookkeeping record that lists the hashed ids of earlier
	// commands, as stored by a deletion. It is also the prefix of hashed keys in a [dedupWindow].
	erasedKey = "\x00troupe.erased"
	// maxRemember limits Config.RememberCommands, so that the ids and replies of all remembered
	// commands fit into a snapshot.
	maxRemember = 10_000
	// maxAnswers is the maximum total size, in bytes, of the replies that are stored with a command
	// in order to answer its duplicates.
	maxAnswers = 4 << 10
)

// outcome is a bookkeeping record. For a command that produced events, it holds the command's id
// and its encoded replies, unless they can't be stored. For the other kinds of record, see
// [positions.record], [tokens.record], [ignoredFields.record] and [dedupWindow.erasedRecord].
type outcome = journals.Record

// dedupWindow holds the ids and replies of the most recent commands that produced events. Looking
// up a duplicate doesn't refresh its entry, so the contents depend only on the journal. A nil
// dedupWindow remembers nothing.
type dedupWindow struct {
	commands *simplelru.LRU[string, outcome]
	erased   bool // whether some command keys may be hashed, as they are after a deletion
}

func newDedupWindow(size int) *dedupWindow {
	if size <= 0 {
		return nil
	}
	commands, err := simplelru.NewLRU[string, outcome](size, nil)
	if err != nil { // only for a size below 1
		return nil
	}
	return &dedupWindow{commands: commands}
}

// add remembers a command, and forgets the oldest one if there are too many.
func (w *dedupWindow) add(o outcome) {
	if w == nil || o.Key == "" {
		return
	}
	if strings.HasPrefix(o.Key, erasedKey) {
		w.erased = true
	} else if w.erased {
		w.commands.Remove(digested(o.Key))
	}
	w.commands.Add(o.Key, o)
}

// digested returns the hash that replaces a command's key after a deletion, because the key may
// contain personal data. A key that is already hashed is returned unchanged.
func digested(key string) string {
	if strings.HasPrefix(key, erasedKey) {
		return key
	}
	return erasedKey + digest(key)
}

func digest(key string) string {
	sum := sha256.Sum256([]byte(key))
	return string(sum[:16])
}

// erasedRecord returns a record with the hashed key and the number of each remembered command,
// without the replies. A deletion stores it, so that a redelivered command can't bring deleted data
// back.
func (w *dedupWindow) erasedRecord() outcome {
	record := outcome{Key: erasedKey}
	for _, o := range w.all() {
		record.Values = append(record.Values, journals.Value{Name: digested(o.Key)[len(erasedKey):], Payload: wire.AppendUvarint(nil, o.Number)})
	}
	return record
}

// setErased replaces the remembered commands by the hashed command ids in record, a result of
// [dedupWindow.erasedRecord]. Duplicates of those commands are still recognised, but their replies
// are gone.
func (w *dedupWindow) setErased(record outcome) {
	if w != nil {
		w.commands.Purge()
	}
	for _, a := range record.Values {
		w.add(outcome{Key: erasedKey + a.Name, Number: wire.NewReader(a.Payload).Uvarint()})
	}
}

// restoreReplies gives the remembered commands the replies in records, which is keyed by hashed keys.
func (w *dedupWindow) restoreReplies(records map[string]outcome) {
	for _, known := range w.all() { // adding all commands again keeps their order
		if o, ok := records[digested(known.Key)]; ok && o.Number == known.Number {
			known.Values = o.Values
		}
		w.commands.Add(known.Key, known)
	}
}

// find reports whether the command id is a duplicate, and returns its stored outcome. The outcome
// has no replies if a command with a higher number from the same sender has replaced it.
func (w *dedupWindow) find(id CommandID) (o outcome, ok bool) {
	if w == nil || id.Key == "" {
		return outcome{}, false
	}
	o, ok = w.commands.Peek(id.Key)
	if !ok && w.erased {
		o, ok = w.commands.Peek(digested(id.Key))
	}
	if !ok || id.Number > o.Number {
		return outcome{}, false
	}
	if id.Number < o.Number {
		o = outcome{Key: id.Key, Number: id.Number}
	}
	return o, true
}

// all returns the remembered commands, oldest first.
func (w *dedupWindow) all() []outcome {
	if w == nil {
		return nil
	}
	return w.commands.Values()
}

// identify returns the id of a command, if the entity remembers commands.
func (e *entity) identify(command any) CommandID {
	c, ok := command.(Identified)
	if !ok || e.commands == nil {
		return CommandID{}
	}
	id := c.CommandID()
	if id.Key == "" && id.Number != 0 {
		e.store.reportKeyless(command)
	}
	return id
}

// confirmer is a command that its sender repeats until it is confirmed, such as a delivery.Delivery.
type confirmer interface{ Confirm() }

// answerAgain answers a duplicate of a command with the original replies, which o holds.
func answerAgain(ctx *actor.Context, o outcome) {
	if ref.PeekSender(ctx).IsZero() {
		return
	}
	for _, stored := range o.Values {
		msg, err := ctx.System().Registry().Decode(ctx.System().Scope(), stored.Name, stored.Payload)
		if err != nil {
			msg = actor.Failure{Err: fmt.Errorf("%w: %w", ErrRepeated, err)}
		}
		ctx.Reply(msg)
	}
	if len(o.Values) == 0 && ref.IsAsker(ref.PeekSender(ctx)) { // only an ask is certain to expect a reply
		ctx.Reply(actor.Failure{Err: ErrRepeated})
	}
}

// encodeAnswers returns the stored form of replies: all of them, or none and an error.
func encodeAnswers(s codec.Scope, replies []any) (answers []journals.Value, err error) {
	size := 0
	for _, msg := range replies {
		name, payload, err := s.Registry.Encode(s, nil, msg)
		if err != nil {
			return nil, err
		}
		size += len(name) + len(payload)
		if size > maxAnswers {
			return nil, fmt.Errorf("%T: more than %d bytes", msg, maxAnswers)
		}
		answers = append(answers, journals.Value{Name: name, Payload: payload})
	}
	return answers, nil
}
