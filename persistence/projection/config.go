package projection

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Config configures a projection. Name, Journal and Target are required; the zero values of
// all other fields are fit for production.
type Config struct {
	// Name identifies the projection among all those with the same target, 1 to 255 bytes.
	// Its progress is stored under this name. If a projection is split into parts, each
	// part needs its own name.
	Name string
	// Journal is the source of the events.
	Journal persistence.ReadJournal
	// Filter selects the events; the zero Filter selects all events of the application, without the
	// records that sagas, durable producers and remembered entities store for themselves. To split
	// the work among several actors, see persistence.Filter.Part.
	Filter persistence.Filter
	// Adapters convert stored events of older types to the current types. Use the same adapters as
	// the entities whose events the projection reads. Default nil: nothing is translated.
	Adapters *persistence.Adapters
	// Target handles the events.
	Target Target
	// Epoch is the epoch of the singleton or sharded daemon that runs the projection. It prevents
	// earlier instances from storing progress. Leave it zero only if the program has a single
	// process.
	Epoch actor.Epoch
	// BatchMax is the largest number of stored events handled at once. Default 500, and 1 with
	// [AtMostOnce]. A higher value needs fewer transactions. With a lower value, a failure repeats
	// fewer events, or with AtMostOnce loses fewer.
	BatchMax int
	// HandleTimeout is the time limit for handling one batch. When it expires, the handler's
	// context is cancelled, and the batch is retried once the handler has returned. With
	// [InTransaction] on PostgreSQL, it also limits how long the transaction of a vanished node
	// keeps its locks. Default 30 s.
	HandleTimeout time.Duration
	// Retry is the backoff after failures: the first delay, and the maximum to which the delay
	// grows. Default 100 ms and 30 s.
	Retry actor.Backoff
	// SkipAfter is how many times an event is tried before it is skipped and published as
	// [Skipped]. Default 0: never skip; the projection stays at the event until handling it
	// works.
	//
	// An outage doesn't count as a try: a network error, a timeout, an open circuit breaker, or a
	// temporary error of a database or of Troupe's own components. [Outage] and [Permanent]
	// overrule this rule.
	SkipAfter int
	// StopAfter is how many times an event is tried before the projection stops at that event. The
	// projection stays stopped until it receives a [Resume] or is restarted on any node, and
	// [Stopped] reports it. Choose enough tries to outlast a short outage of the target: with the
	// default Retry, the tenth try happens after about a minute. Default 0: it never stops.
	// Temporary errors, such as network errors, don't count as tries unless they are marked with
	// [Permanent].
	StopAfter int
	// OnSkip is an optional function that is called before an event is skipped, so that the program
	// can save the event for later. If it returns an error, the event is retried instead of
	// skipped. After a crash it may be called twice for the same event.
	OnSkip func(ctx context.Context, s Skipped) error
	// BatchBytes limits the total size of the stored payloads in a batch. The event that reaches
	// the limit is still included. Default 4 MiB. A batch uses about twice as much memory, because
	// its events are also decoded.
	BatchBytes int
	// StopTimeout is how long a stopping projection waits for the current batch before it cancels
	// the handler's context. Default 4 s. A higher value delays hand-offs, and must stay below
	// actor.Config.StopTimeout. With [AtMostOnce], a hand-over first waits for the batch until the
	// hand-over's own timeout expires.
	StopTimeout time.Duration
	// StartAt makes a new projection begin with the first selected event whose time is StartAt or
	// later. It has no effect once progress is stored. Default zero: it begins with the first
	// event.
	StartAt time.Time
	// StartAtEnd makes a new projection ignore the events that are already in the journal at its
	// first read. [CatchUp] is answered only after that read. StartAtEnd has no effect once
	// progress is stored.
	StartAtEnd bool
	// MayMissDeleted lets entities delete events that the projection hasn't handled yet, so that it
	// never delays an erasure. Default false: deletions wait for the projection; see
	// [HoldDeletions].
	MayMissDeleted bool
}

func (c Config) batchMax(atMostOnce bool) int {
	if atMostOnce {
		return cmp.Or(c.BatchMax, 1)
	}
	return cmp.Or(c.BatchMax, 500)
}
func (c Config) batchBytes() int              { return cmp.Or(c.BatchBytes, 4<<20) }
func (c Config) stopTimeout() time.Duration   { return cmp.Or(c.StopTimeout, 4*time.Second) }
func (c Config) startsLate() bool             { return c.StartAtEnd || !c.StartAt.IsZero() }
func (c Config) atMostOnce() bool             { _, ok := c.Target.(atMostOnce); return ok }
func (c Config) handleTimeout() time.Duration { return cmp.Or(c.HandleTimeout, 30*time.Second) }
func (c Config) retry() actor.Backoff {
	c.Retry.Min = cmp.Or(c.Retry.Min, 100*time.Millisecond)
	c.Retry.Max = cmp.Or(c.Retry.Max, 30*time.Second)
	return c.Retry
}

// Validate returns an error for the first field that is missing or out of range. It wraps
// persistence.ErrInvalid.
func (c Config) Validate() error {
	what := ""
	switch {
	case c.Name == "" || len(c.Name) > 255:
		what = fmt.Sprintf("Name has %d bytes; choose 1 to 255", len(c.Name))
	case c.Journal == nil:
		what = "no journal; set Config.Journal"
	case c.Target == nil:
		what = "no target; set Config.Target"
	case c.BatchMax < 0 || c.BatchMax > 10_000:
		what = fmt.Sprintf("BatchMax is %d; choose 1 to 10000, or 0 for the default", c.BatchMax)
	case c.HandleTimeout < 0:
		what = fmt.Sprintf("HandleTimeout is %v; it can't be negative", c.HandleTimeout)
	case c.retry().Min < 0 || c.retry().Min > c.retry().Max:
		what = fmt.Sprintf("Retry is %v to %v; the first can't exceed the second", c.retry().Min, c.retry().Max)
	case c.SkipAfter < 0:
		what = fmt.Sprintf("SkipAfter is %d; it can't be negative", c.SkipAfter)
	case c.StopAfter < 0:
		what = fmt.Sprintf("StopAfter is %d; it can't be negative", c.StopAfter)
	case c.StopAfter > 0 && c.SkipAfter > 0:
		what = "both SkipAfter and StopAfter are set; choose one"
	case c.atMostOnce() && (c.SkipAfter > 0 || c.StopAfter > 0):
		what = "SkipAfter or StopAfter is set, but with AtMostOnce no event is tried again; leave both out"
	case c.OnSkip != nil && c.SkipAfter == 0 && c.StopAfter == 0:
		what = "OnSkip is set, but nothing is ever skipped; set SkipAfter or StopAfter, too"
	case c.BatchBytes < 0:
		what = fmt.Sprintf("BatchBytes is %d; it can't be negative", c.BatchBytes)
	case c.StopTimeout < 0:
		what = fmt.Sprintf("StopTimeout is %v; it can't be negative", c.StopTimeout)
	case c.StartAtEnd && !c.StartAt.IsZero():
		what = "both StartAt and StartAtEnd are set; choose one"
	case !c.StartAt.IsZero() && !time.Unix(0, c.StartAt.UnixNano()).Equal(c.StartAt):
		what = fmt.Sprintf("StartAt is %v; choose a time in the years 1678 to 2261", c.StartAt)
	}
	if what != "" {
		return fmt.Errorf("%w: projection %q: %s", persistence.ErrInvalid, c.Name, what)
	}
	return c.Filter.Check()
}
