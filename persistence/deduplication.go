package persistence

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
)

const (
	// HandledName is the name of Troupe's bookkeeping events. They record a command's id and
	// replies, its position in a feed, its changes to reminders, or a durable message. They are
	// stored in the same append as the command's own events, normally before them.
	// [Adapters.Decode] returns no values for them.
	HandledName = "troupe.persistence.Handled.v1"
	// erasedKey is the reserved key of the bookkeeping record that lists the hashed ids of earlier
	// commands, as stored by a deletion. It is also the prefix of hashed keys in a [dedupWindow].
	erasedKey = "\x00troupe.erased"
	// maxAnswers is the maximum total size, in bytes, of the replies that are stored with a command
	// in order to answer its duplicates.
	maxAnswers = 4 << 10
)

// The number of commands that an entity remembers.
const (
	// maxRemember limits Config.RememberCommands, so that the ids and replies of all remembered
	// commands fit into a snapshot.
	maxRemember = 10_000
	// By default, an entity remembers its last rememberAlways commands, and up to rememberRecent that
	// are younger than rememberFor. Without the limit on their age, every long-lived entity would
	// eventually carry the larger number in its memory and in each snapshot.
	rememberAlways = 100
	rememberRecent = 1000
	rememberFor    = 24 * time.Hour
	// rememberedAppends is the number of full shared appends whose commands an entity remembers at
	// least. After an append in doubt, each retry would otherwise evict the id of another command
	// that is about to be retried.
	rememberedAppends = 4
)

// idPolicy specifies whose ids an entity remembers.
type idPolicy uint8

const (
	remembersNothing    idPolicy = iota // the entity is a replica, has a partial state, or only reads
	remembersByDefault                  // all ids count, except those of deliveries; see [Identified]
	remembersAsDeclared                 // Config.RememberCommands is set, so all ids count
	idPolicies
)

// windowLimits specifies which commands a [dedupWindow] holds. The zero value admits none.
type windowLimits struct {
	policy idPolicy
	// hashesKeys is set for a durable state. It stores all hashed keys again with each change, so it
	// keeps them in that form.
	hashesKeys bool
	always     uint16 // number of commands that stay, however old they are
	most       uint16 // largest number of commands
}

// limitsOfWindow derives the limits of the entity's [dedupWindow] from its settings.
func (s *storage) limitsOfWindow() windowLimits {
	policy, always, most := remembersByDefault, rememberAlways, rememberRecent
	switch declared := s.cfg.RememberCommands; {
	case declared > 0:
		policy, always, most = remembersAsDeclared, declared, declared
	case s.cfg.partial() || s.isReplica():
		return windowLimits{}
	case s.durableState: // each change stores all ids again
		most = rememberAlways
	}
	shared := rememberedAppends * s.cfg.CommandsPerAppend
	return windowLimits{policy: policy, hashesKeys: s.durableState, always: uint16(max(always, shared)), most: uint16(max(most, shared))}
}

// outcome is a bookkeeping record. For a command that produced events, it holds the command's id
// and its encoded replies, unless they can't be stored. For the other kinds of record, see
// [positions.record], [tokens.record], [ignoredFields.record], [withNotes] and
// [dedupWindow.erasedRecord].
type outcome = journals.Record

// dedupWindow holds the ids and replies of the most recent commands that produced events. Looking
// up a duplicate doesn't refresh its entry, so the contents depend only on the journal.
type dedupWindow struct {
	commands *simplelru.LRU[string, outcome] // nil until a command is remembered
	windowLimits
	hasHashed bool // whether some command keys may be hashed, as they are after a deletion
}

// isEmpty reports whether w remembers no command.
func (w *dedupWindow) isEmpty() bool { return w.commands == nil }

// add remembers a command, and forgets the oldest ones that exceed the limits.
func (w *dedupWindow) add(o outcome) {
	if o.Key == "" || w.most == 0 {
		return
	}
	if w.commands == nil {
		w.commands, _ = simplelru.NewLRU[string, outcome](int(w.most), nil) // the size is positive
	}
	if w.hashesKeys {
		o.Key = digested(o.Key)
	}
	if strings.HasPrefix(o.Key, erasedKey) {
		w.hasHashed = true
	} else if w.hasHashed {
		w.commands.Remove(digested(o.Key))
	}
	w.commands.Add(o.Key, o)
	for w.commands.Len() > int(w.always) {
		if _, oldest, _ := w.commands.GetOldest(); o.At-oldest.At <= journals.Minute(rememberFor/time.Minute) {
			return
		}
		w.commands.RemoveOldest()
	}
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
// without the replies. A durable state stores it with each change, and then includes the digests of
// the commands' requests. A deletion stores it without them, so that a redelivered command can't bring
// deleted data back.
func (w *dedupWindow) erasedRecord(withRequests bool) outcome {
	all := w.all()
	record := outcome{Key: erasedKey, Values: make([]journals.Value, len(all))}
	payloads := make([]byte, 0, len(all)*(binary.MaxVarintLen64+journals.RequestSize))
	for i, o := range all {
		from := len(payloads)
		payloads = wire.AppendUvarint(payloads, o.Number)
		if withRequests {
			payloads = o.Request.Append(payloads) // release 0.10 reads only the number
		}
		record.Values[i] = journals.Value{Name: digested(o.Key)[len(erasedKey):], Payload: payloads[from:]}
	}
	return record
}

// setErased replaces the remembered commands by the hashed command ids in record, a result of
// [dedupWindow.erasedRecord]. Duplicates of those commands are still recognised, but their replies
// are gone.
func (w *dedupWindow) setErased(record outcome) {
	w.commands = nil
	for _, a := range record.Values {
		r := wire.NewReader(a.Payload)
		w.add(outcome{Key: erasedKey + a.Name, Number: r.Uvarint(), Request: journals.ReadRequest(r.Rest()), At: record.At})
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
	if id.Key == "" || w.isEmpty() {
		return outcome{}, false
	}
	o, ok = w.commands.Peek(id.Key)
	if !ok && w.hasHashed {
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
	if w.isEmpty() {
		return nil
	}
	return w.commands.Values()
}

// answerAgain answers a command whose id is remembered. o holds the original replies. request is the
// digest that came with the command; if it shows that the id was reused, the command is refused.
func answerAgain(ctx *actor.Context, o outcome, request journals.Request) {
	reused := request.Contradicts(o.Request)
	switch sender := ref.PeekSender(ctx); {
	case reused && sender.IsZero():
		ctx.Log().Warn().Err(ErrKeyReused).Msg(unansweredRefusalMessage)
	case reused:
		ctx.Reply(actor.Failure{Err: ErrKeyReused})
	case sender.IsZero():
	case len(o.Values) > 0:
		for _, stored := range o.Values {
			msg, err := ctx.System().Registry().Decode(ctx.System().Scope(), stored.Name, stored.Payload)
			if err != nil {
				msg = actor.Failure{Err: fmt.Errorf("%w: %w", ErrRepeated, err)}
			}
			ctx.Reply(msg)
		}
	case ref.IsAsker(sender): // only an ask is certain to expect a reply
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
