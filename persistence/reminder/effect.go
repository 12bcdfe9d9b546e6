package reminder

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/remind"
)

// Of returns the value for persistence.Config.Reminders of the event-sourced entity with the given
// id. The entity can then set reminders atomically with its events; see persistence.Effect.Remind.
// The message that [Config.Message] returns must embed the [Delivery].
//
// Only effects can change such reminders: [Service.Set] and [Service.Cancel] don't affect them,
// even under the same name. [Service.List] includes them, along with any that a failed effect has
// left in the store.
func (s *Service[M]) Of(entity string) persistence.Reminders {
	return s.untyped.of(entity)
}

func (s *service) of(entity string) persistence.Reminders {
	return remind.Wrap(effectRows{s, entity})
}

// effectRows stores the reminders that one event-sourced entity sets through its effects. Each
// record uses a unique token as both its Name and its Revision. The name that the application chose
// is stored in the record's [envelope].
type effectRows struct {
	service *service
	entity  string
}

// A reminder that an effect sets is identified by a token. The token consists of one of these
// prefixes, the entity's sequence number, a colon and an ordinary revision.
const (
	oncePrefix      = "troupe-once:"
	repeatingPrefix = "troupe-repeating:"
)

func parseToken(name, token string) (row remind.Row, ok bool) {
	rest, once := strings.CutPrefix(token, oncePrefix)
	rest, repeating := strings.CutPrefix(rest, repeatingPrefix)
	number, _, _ := strings.Cut(rest, ":")
	seq, err := strconv.ParseUint(number, 10, 64)
	return remind.Row{Name: name, Token: token, Seq: seq, Once: once}, once != repeating && err == nil
}

// carrier is a message that embeds a [Delivery].
type carrier interface{ delivery() Delivery }

func (d Delivery) delivery() Delivery { return d }

// CommandID returns the id by which a persistent entity recognises a duplicate of this occurrence, and
// confirms it without calling Decide. All occurrences of a reminder share the id's key, so they take a
// single place, from which no request can displace them. The entity remembers the id only if the effect
// that stores the events also replies [Done], with persistence.Reply or ReplyWith, before any Then function.
//
// The id is zero for a non-repeating reminder that an effect has set. Storing events ends such a
// reminder, so the entity needs no id for it.
func (d Delivery) CommandID() persistence.CommandID {
	if d.ID == "" || strings.HasPrefix(d.ID, oncePrefix) {
		return persistence.CommandID{}
	}
	series, number := d.ID, uint64(0)
	if due := d.Due.UnixNano(); due > 0 && strings.HasSuffix(d.ID, dueSuffix(d.Due)) {
		series, number = strings.TrimSuffix(d.ID, dueSuffix(d.Due)), uint64(due)
	}
	sum := sha256.Sum256([]byte(d.Name + "\x00" + series)) // the name may be long, or hold personal data
	return persistence.CommandID{Key: remind.KeyPrefix + hex.EncodeToString(sum[:12]), Number: number}
}

// dueSuffix returns the end of a [Delivery].ID, which distinguishes the occurrences of one reminder.
func dueSuffix(due time.Time) string { return "." + strconv.FormatInt(due.UnixNano(), 36) }

func (e effectRows) Add(ctx context.Context, seq uint64, r remind.Reminder) (token string, err error) {
	s := e.service
	record, err := e.record(r)
	if err == nil {
		token = repeatingPrefix
		if r.Every == 0 && r.Cron == "" {
			token = oncePrefix
		}
		token += strconv.FormatUint(seq, 10) + ":" + record.Revision
		record.Name, record.Revision = token, token
		err = s.call(ctx, func(ctx context.Context) error { return s.cfg.Store.Set(ctx, s.cfg.Name, record) })
	}
	if err != nil {
		return "", fmt.Errorf("set reminder %.200q: %w", r.Name, err)
	}
	s.notify(e.entity, record.At)
	return token, nil
}

func (e effectRows) record(r remind.Reminder) (Record, error) {
	s := e.service
	probe := Delivery{ID: "probe", Name: r.Name, Value: r.Value}
	if msg, ok := s.cfg.Message(probe).(carrier); !ok || msg.delivery().ID != probe.ID {
		return Record{}, fmt.Errorf("%w: the result of Config.Message must embed its Delivery, so that the entity can recognize it; "+
			"in package troupe, Message is the function that troupe.Reminders takes", persistence.ErrInvalid)
	}
	if r.After != 0 && !r.At.IsZero() {
		return Record{}, fmt.Errorf("%w: both At and After are set; want only one", persistence.ErrInvalid)
	}
	if r.At.IsZero() && (r.Cron == "" || r.After != 0) {
		r.At = s.sys.Clock().Now().Add(r.After)
	}
	record, err := s.record(Reminder{Entity: e.entity, Name: r.Name, At: r.At, Every: r.Every, Value: r.Value, Cron: r.Cron, Zone: r.Zone}, r.Name)
	if errors.Is(err, persistence.ErrInvalid) && !errors.Is(err, errNoZones) {
		err = errclass.Mark(err, errclass.ErrBadData)
	}
	return record, err
}

func (e effectRows) Remove(ctx context.Context, token string) error {
	s := e.service
	return s.call(ctx, func(ctx context.Context) error {
		_, err := s.cfg.Store.Cancel(ctx, s.cfg.Name, Key{Entity: e.entity, Name: token})
		return err
	})
}

func (e effectRows) Rows(ctx context.Context) (rows []remind.Row, err error) {
	records, err := e.service.records(ctx, e.entity)
	for _, r := range records {
		if row, ok := parseToken(nameOf(r), r.Revision); ok {
			rows = append(rows, row)
		}
	}
	return rows, err
}

func (effectRows) Delivered(command any) (remind.Row, bool) {
	msg, ok := command.(carrier)
	if !ok {
		return remind.Row{}, false
	}
	d := msg.delivery()
	return parseToken(d.Name, d.ID[:max(0, strings.LastIndexByte(d.ID, '.'))])
}

func (effectRows) Confirmation() any { return Done{} }
