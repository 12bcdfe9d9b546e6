package courier

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// Config configures the courier that delivers the durable messages sent by one entity type.
type Config struct {
	// Senders is the name of the entity type that sends the messages.
	Senders string
	// Cluster is the node's cluster.
	Cluster Cluster
	// Journal stores the events of the sending entities, and Reader is the query side of the same
	// journal. Both may be nil on a node that never runs the courier.
	Journal persistence.Journal
	Reader  persistence.ReadJournal
	// Entity returns a ref to the receiving entity with the given address.
	Entity func(outbox.Address) (actor.PID, error)
	// LagMax is the delivery lag above which [Outbox.Allow] refuses new messages. A negative value
	// disables the limit.
	LagMax time.Duration
	// BusyMax is the number of busy receivers above which their backlogs count as lag. Zero means
	// [BusyMaxDefault], and a negative value means that every backlog counts.
	BusyMax int
}

// BusyMaxDefault is the default of [Config].BusyMax.
const BusyMaxDefault = 16

// Name returns the name of the courier's singleton and of its projection.
func Name(senders string) string { return "outbox-" + senders }

// Outbox is a node's handle to the courier of one entity type, wherever that courier runs. It is
// safe for concurrent use.
type Outbox struct {
	sys     *actor.System
	cfg     Config
	courier actor.Ref[any]

	mu      sync.Mutex
	askedAt time.Time // when the courier was last asked for its lag
	asking  bool
	lag     time.Duration
	lagAt   time.Time
	// overAt is the time since which every reported lag has exceeded Config.LagMax. It is zero if
	// the latest report was within the limit.
	overAt time.Time
}

// Start sets up the outbox of the entity type cfg.Senders on this node. From then on, deleting
// events of that type waits until the courier no longer needs them. Start calls singleton with the
// factory of the courier's actor; singleton must start a cluster singleton and return its ref.
func Start(sys *actor.System, cfg Config, singleton func(func(actor.Epoch) actor.Receiver[any]) (actor.Ref[any], error)) (*Outbox, error) {
	gate, err := retention.Of(sys)
	if err = errors.Join(err, register(sys.Registry())); err != nil {
		return nil, err
	}
	o := &Outbox{sys: sys, cfg: cfg}
	o.courier, err = singleton(func(epoch actor.Epoch) actor.Receiver[any] { return &instance{store: store{sys, cfg, epoch}} })
	if err != nil {
		return nil, err
	}
	gate.Add(retention.Reader{
		Name: "the outbox of " + cfg.Senders, OnlyMessages: true,
		Reads: func(id string) bool { return persistence.KindOf(id) == cfg.Senders }, Await: o.await,
	})
	return o, component.Put(sys, cfg.Senders, o)
}

// Outboxes returns the outboxes that a node has started, sorted by name.
func Outboxes(sys *actor.System) []*Outbox { return component.All[*Outbox](sys) }

// Senders returns the name of the entity type whose messages this outbox delivers.
func (o *Outbox) Senders() string { return o.cfg.Senders }

// await waits until all messages that the persistence id has stored up to event seq are decided by
// their receivers or parked. Those events may then be deleted.
func (o *Outbox) await(ctx context.Context, id string, seq uint64) error {
	read, err := actor.Ask(ctx, o.courier, projection.WaitFor{At: persistence.Position{ID: id, Seq: seq}})
	if errors.Is(err, persistence.ErrInvalid) { // the event is in another journal
		return nil
	}
	if err != nil {
		return err
	}
	_, err = actor.Ask(ctx, o.courier, awaitSender{ID: outbox.AddressOf(id).ID, Seq: seq, Read: outbox.Offset(read.Offset)})
	return err
}

// While entities are sending, Allow asks the courier for its lag at most once per lagEvery, and an
// answer is valid for lagLasts. Allow refuses only after the lag has exceeded the limit for
// lagPersists, because after a restart a few old messages cause a high lag that is gone almost at
// once.
const lagEvery, lagLasts, lagPersists = time.Second, 5 * time.Second, 3 * time.Second

// Allow checks whether entities may send more durable messages. It returns actor.ErrOverloaded
// while the courier is known to lag by more than [Config].LagMax. It doesn't block.
func (o *Outbox) Allow() error {
	if o.cfg.LagMax < 0 {
		return nil
	}
	now := o.sys.Clock().Now()
	o.mu.Lock()
	known, refuses := o.lag, now.Sub(o.lagAt) < lagLasts && !o.overAt.IsZero() && o.lagAt.Sub(o.overAt) >= lagPersists
	asks := !o.asking && now.Sub(o.askedAt) >= lagEvery
	if asks {
		o.asking, o.askedAt = true, now
	}
	o.mu.Unlock()
	if asks {
		o.askForLag()
	}
	if !refuses {
		return nil
	}
	return fmt.Errorf("%w: the durable messages of %q lag by %v, and LagMax is %v: see troupe doctor",
		actor.ErrOverloaded, o.cfg.Senders, known.Round(time.Second), o.cfg.LagMax)
}

func (o *Outbox) askForLag() {
	promise := o.sys.Promise(lagLasts, func(answer any, _ error) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.asking = false
		if l, ok := answer.(lag); ok {
			o.noteLag(l.Lag)
		}
	})
	if err := o.courier.PID().Offer(getLag{}, promise.PID()); err != nil {
		promise.Fail(err)
	}
}

// noteLag records the lag that the courier has reported. The caller must hold o.mu.
func (o *Outbox) noteLag(lag time.Duration) {
	now := o.sys.Clock().Now()
	switch {
	case lag <= o.cfg.LagMax:
		o.overAt = time.Time{}
	case o.overAt.IsZero() || now.Sub(o.lagAt) >= lagLasts:
		o.overAt = now
	}
	o.lag, o.lagAt = lag, now
}

// Status asks the courier, wherever it runs, for the state of its backlog.
func (o *Outbox) Status(ctx context.Context) (Status, error) {
	return actor.Ask(ctx, o.courier, getStatus{})
}

// Messages returns the first [ListMax] messages that wait for a receiver, in order.
func (o *Outbox) Messages(ctx context.Context, to outbox.Address) ([]Summary, error) {
	if to == core.DeadLetters() {
		return nil, errNoReceiver
	}
	answer, err := actor.Ask(ctx, o.courier, listMessages{To: to})
	return answer.List, err
}

// DeadLetters returns the latest [ListMax] messages that entities of this type have refused and
// that had no IfRefused command to return to the sender, oldest first.
func (o *Outbox) DeadLetters(ctx context.Context) ([]Summary, error) {
	answer, err := actor.Ask(ctx, o.courier, listMessages{To: core.DeadLetters()})
	return answer.List, err
}

// ErrAttempt is returned by [Outbox.Retry] and [Outbox.Reject] if the delivery attempt fails. The
// error's text includes the cause.
var ErrAttempt = codec.NewError("troupe.outbox.Attempt", "the receiver hasn't decided the message")

var errNoReceiver = fmt.Errorf("%w: name the type and the id of a receiver", persistence.ErrInvalid)

// Retry immediately sends the next pending message for the given receiver, skipping any backoff,
// and returns the outcome of that attempt. It returns nil if no message is pending.
func (o *Outbox) Retry(ctx context.Context, to outbox.Address) error {
	return o.Reject(ctx, to, persistence.Offset{})
}

// Reject makes the given receiver refuse its pending messages, up to and including the offset
// through. The receiver stores each refusal without calling Decide. Messages that the courier
// hasn't read yet are never rejected, however high through is.
//
// If a delivery attempt fails or the courier moves, Reject returns an error, and the remaining
// messages stay pending. If a message is damaged, or no member runs the receiver's type, the
// courier carries out the rejection itself.
func (o *Outbox) Reject(ctx context.Context, to outbox.Address, through persistence.Offset) error {
	if to == core.DeadLetters() {
		return errNoReceiver
	}
	_, err := actor.Ask(ctx, o.courier, retry{To: to, Reject: outbox.Offset(through)})
	return err
}
