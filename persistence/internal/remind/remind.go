package remind

import (
	"context"
	"reflect"
	"slices"
	"time"
)

// Reminder mirrors persistence.Reminder, which this package can't import.
type Reminder struct {
	Name       string
	At         time.Time
	After      time.Duration
	Every      time.Duration
	Cron, Zone string
	Value      any
}

// KeyPrefix begins the key of the persistence.CommandID of a reminder's occurrence.
const KeyPrefix = "troupe.reminder/"

// IsCarriedBy reports whether commands of the type t embed a reminder.Delivery.
func IsCarriedBy(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct && (isDelivery(t) || slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return f.Anonymous && isDelivery(f.Type)
	}))
}

// AwaitsDone reports whether commands of the type t are answered with reminder.Done. A command that
// embeds a reminder.Delivery may declare another reply.
func AwaitsDone(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return false
	}
	returns, ok := t.FieldByName("Returns") // the outermost actor.Returns, which is the one that counts
	return ok && returns.Type.Name() == "Returns["+reminderPackage+".Done]"
}

// IsDone reports whether reply is reminder.Done.
func IsDone(reply any) bool {
	t := reflect.TypeOf(reply)
	return t != nil && t.Name() == "Done" && t.PkgPath() == reminderPackage
}

// reminderPackage is the path of package reminder, which this package can't import.
const reminderPackage = "github.com/troupe-go/troupe/persistence/reminder"

func isDelivery(t reflect.Type) bool { return t.Name() == "Delivery" && t.PkgPath() == reminderPackage }

// Row identifies a stored reminder that an effect has set.
type Row struct {
	Name  string
	Token string // unique id of the stored reminder; never reused
	// Seq is the sequence number of the first event in the journal write that sets the reminder.
	// That write may have failed.
	Seq  uint64
	Once bool // the reminder doesn't repeat
}

// Store holds the reminders of one entity. The methods that take a context may block.
type Store interface {
	// Add stores r under a new token, which it returns. It doesn't replace a reminder of the same
	// name. seq becomes the reminder's [Row.Seq].
	Add(ctx context.Context, seq uint64, r Reminder) (token string, err error)
	// Remove removes a reminder, if it exists.
	Remove(ctx context.Context, token string) error
	// Rows returns the reminders that Add has stored and that are still to be delivered.
	Rows(ctx context.Context) ([]Row, error)
	// Delivered reports whether a command, or a pointer to one, is the delivery of a reminder that Add has
	// stored.
	Delivered(command any) (Row, bool)
	// Confirmation returns the reply with which an entity confirms the delivery of a reminder.
	Confirmation() any
}

// Handle contains a [Store]. The zero Handle contains none.
type Handle struct{ store Store }

// Wrap returns the handle of a store.
func Wrap(s Store) Handle { return Handle{s} }

// Unwrap returns the store in a handle, or nil.
func Unwrap(h Handle) Store { return h.store }
