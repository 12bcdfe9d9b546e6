package persistence

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/wire"
)

// Identified is a command that an actor recognises when it comes again, if
// [Config].RememberCommands is set. If the command has a method Confirm(), as those of package
// delivery do, a repetition is confirmed instead of answered.
type Identified interface {
	// CommandID returns the same value each time the command is sent, and another one for any
	// other command.
	CommandID() CommandID
}

// CommandID identifies a command, however often it is sent. The zero CommandID means that the
// command isn't recognised.
type CommandID struct {
	// Key names the command: a random text, for example, that its sender makes once and uses
	// for every attempt. With a Number, Key names the sender. It has at most [IDMax] bytes.
	Key string
	// Number is for senders that number their commands from 1, and send the next one when the
	// last one is done. An actor remembers only the last number of such a sender, so the sender
	// takes a single place among the remembered commands.
	Number uint64
}

// check returns an error if a command that leads to this number of events can't be remembered.
func (id CommandID) check(events int) error {
	switch {
	case len(id.Key) > IDMax:
		return fmt.Errorf("%w: the key of the command has %d bytes, at most %d are allowed", ErrInvalid, len(id.Key), IDMax)
	case id.Key == positionsKey || strings.HasPrefix(id.Key, erasedKey):
		return fmt.Errorf("%w: the key %q of the command is reserved", ErrInvalid, id.Key)
	case id.Key != "" && events == AppendMax:
		return fmt.Errorf("%w: a command with %d events, at most %d are allowed if it is remembered", ErrInvalid, events, AppendMax-1)
	}
	return nil
}

const (
	// HandledName is the name of the event that remembers a command, its position in a feed, or the reminders that it has
	// changed. It is stored before the command's own events, in the same append. [Adapters.Decode] leaves it out.
	HandledName = "troupe.persistence.Handled.v1"
	// rememberingName is the name of a snapshot that contains the remembered commands.
	rememberingName = "troupe.persistence.Remembering.v1"
	// erasedKey is the key of the outcome that lists the commands before a deletion. It is also the prefix of their
	// keys in a window.
	erasedKey = "\x00troupe.erased"
	// rememberMax limits Config.RememberCommands, so that all of them fit into a snapshot.
	rememberMax = 10_000
	// answersMax is how many bytes of answers are stored for one command.
	answersMax = 4 << 10
)

// outcome is a command that led to events. One without a key has the tokens of reminders; see [tokens.record].
type outcome struct {
	id      CommandID
	answers []answer // none if there were none, or they can't be stored
}

// answer is a reply in its stored form.
type answer struct {
	name    string
	payload []byte
}

func (o outcome) append(b []byte) []byte {
	b = wire.AppendString(b, o.id.Key)
	b = wire.AppendUvarint(b, o.id.Number)
	b = wire.AppendUvarint(b, uint64(len(o.answers)))
	for _, a := range o.answers {
		b = wire.AppendBytes(wire.AppendString(b, a.name), a.payload)
	}
	return b
}

func readOutcome(r *wire.Reader) outcome {
	o := outcome{id: CommandID{Key: r.String(), Number: r.Uvarint()}}
	for range r.Count(2) {
		o.answers = append(o.answers, answer{r.String(), bytes.Clone(r.Bytes())})
	}
	return o
}

// decodeOutcome reads the payload of the event [HandledName].
func decodeOutcome(payload []byte) (outcome, error) {
	r := wire.NewReader(payload)
	o := readOutcome(r)
	return o, r.Err() // a newer version may add fields
}

// dedupWindow has the last commands that led to events, by key. It depends only on the journal: a
// repetition doesn't make a command more recent. A nil window remembers nothing.
type dedupWindow struct {
	commands *simplelru.LRU[string, outcome]
	erased   bool // some keys may be digests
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
	if w == nil || o.id.Key == "" {
		return
	}
	if strings.HasPrefix(o.id.Key, erasedKey) {
		w.erased = true
	} else if w.erased {
		w.commands.Remove(digested(o.id.Key))
	}
	w.commands.Add(o.id.Key, o)
}

// digested returns what stands for a key after a deletion, because the key may contain personal data.
func digested(key string) string {
	if strings.HasPrefix(key, erasedKey) {
		return key
	}
	sum := sha256.Sum256([]byte(key))
	return erasedKey + string(sum[:16])
}

// erasedRecord returns what stays of the commands after a deletion: the digests of their keys, and their numbers.
// Without these, a redelivery would bring deleted data back.
func (w *dedupWindow) erasedRecord() outcome {
	record := outcome{id: CommandID{Key: erasedKey}}
	for _, o := range w.all() {
		record.answers = append(record.answers, answer{digested(o.id.Key)[len(erasedKey):], wire.AppendUvarint(nil, o.id.Number)})
	}
	return record
}

// setErased replaces the remembered commands by those in the result of erasedRecord.
func (w *dedupWindow) setErased(record outcome) {
	if w != nil {
		w.commands.Purge()
	}
	for _, a := range record.answers {
		w.add(outcome{id: CommandID{erasedKey + a.name, wire.NewReader(a.payload).Uvarint()}})
	}
}

// find returns what is remembered about a command. Without its answers, if only later commands
// of the same sender are remembered.
func (w *dedupWindow) find(id CommandID) (o outcome, ok bool) {
	if w == nil || id.Key == "" {
		return outcome{}, false
	}
	if o, ok = w.commands.Peek(id.Key); !ok && w.erased {
		o, ok = w.commands.Peek(digested(id.Key))
	}
	if !ok || id.Number > o.id.Number {
		return outcome{}, false
	}
	if id.Number < o.id.Number {
		o = outcome{id: id}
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

// wrap returns a snapshot that contains outcomes, too.
func wrap(s Snapshot, outcomes []outcome) Snapshot {
	b := wire.AppendUvarint(nil, uint64(len(outcomes)))
	for _, o := range outcomes {
		b = o.append(b)
	}
	b = wire.AppendString(b, s.Name)
	s.Name, s.Payload = rememberingName, append(b, s.Payload...)
	return s
}

// unwrap returns the snapshot that was given to wrap, and the commands in it, oldest first.
func unwrap(s Snapshot) (Snapshot, []outcome, error) {
	if s.Name != rememberingName {
		return s, nil, nil
	}
	var commands []outcome
	r := wire.NewReader(s.Payload)
	for range r.Count(3) {
		commands = append(commands, readOutcome(r))
	}
	s.Name = r.String()
	s.Payload = r.Rest()
	return s, commands, r.Err()
}

// identify returns the id of a command, if the actor remembers commands.
func (a *eventSourced[S, C, E]) identify(command C) (id CommandID) {
	if a.window != nil {
		if c, ok := any(command).(Identified); ok {
			id = c.CommandID()
		}
	}
	return id
}

// handleDuplicate answers a duplicate command with the original reply, without a second effect.
func (a *eventSourced[S, C, E]) handleDuplicate(ctx *actor.Context, command C, o outcome) {
	if c, ok := any(command).(interface{ Confirm() }); ok {
		c.Confirm()
		return
	}
	for _, stored := range o.answers {
		msg, err := ctx.System().Registry().Decode(ctx.System().Scope(), stored.name, stored.payload)
		if err != nil {
			msg = actor.Failure{Err: fmt.Errorf("%w: %w", ErrRepeated, err)}
		}
		if !ctx.Sender().IsZero() {
			ctx.Reply(msg)
		}
	}
	if len(o.answers) == 0 && asker.Is(ctx.Sender()) { // others may expect no answer
		ctx.Reply(actor.Failure{Err: ErrRepeated})
	}
}

// remember sets the outcome of w, whose last event gets the number seq. It makes the replies of the effect now,
// so that they can be stored.
func (a *eventSourced[S, C, E]) remember(ctx *actor.Context, id CommandID, w *commandWrite[S, E], seq uint64) error {
	var replies []any
	if err := guard("reply", func() { w.effect, replies = w.effect.answered(w.next, Position{a.cfg.ID, seq}) }); err != nil {
		return err
	}
	answers, err := encodeAnswers(ctx.System().Scope(), replies)
	if err != nil {
		ctx.Log().Warn().Str("id", a.cfg.ID).Err(err).Msg("can't store the reply to a command; a duplicate of the command will get an error")
	}
	w.outcome = &outcome{id, answers}
	return nil
}

// answered returns e with its replies made for a state, and these replies.
func (e Effect[S, E]) answered(state S, at Position) (Effect[S, E], []any) {
	var replies []any
	e.then = slices.Clone(e.then)
	for i, one := range e.then {
		if one.reply != nil {
			msg := one.reply(state, at)
			e.then[i].reply = func(S, Position) any { return msg }
			replies = append(replies, msg)
		}
	}
	return e, replies
}

// encodeAnswers returns the stored form of replies: all of them, or none and an error.
func encodeAnswers(s codec.Scope, replies []any) (answers []answer, err error) {
	size := 0
	for _, msg := range replies {
		name, payload, err := s.Registry.Encode(s, nil, msg)
		if err != nil {
			return nil, err
		}
		if size += len(name) + len(payload); size > answersMax {
			return nil, fmt.Errorf("%T: more than %d bytes", msg, answersMax)
		}
		answers = append(answers, answer{name, payload})
	}
	return answers, nil
}
