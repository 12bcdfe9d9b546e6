package courier

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/clustered/courier/internal/core"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/internal/local/retention"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// Config describes the courier of one type of senders.
type Config struct {
	// Senders is the name of the type.
	Senders string
	// Cluster is the node's cluster.
	Cluster Cluster
	// Journal has the type's events, and Reader reads the same journal. Both may be nil on a node that never runs the courier.
	Journal persistence.Journal
	Reader  persistence.ReadJournal
	// Entity returns the ref to a receiver.
	Entity func(outbox.Address) (actor.PID, error)
	// LagMax is the lag from which [Outbox.Admit] refuses; negative: never.
	LagMax time.Duration
}

// Name returns the name of the courier's singleton and of its projection.
func Name(senders string) string { return "outbox-" + senders }

// Outbox is the way from any node to the courier of a type. It is safe for concurrent use.
type Outbox struct {
	sys      *actor.System
	cfg      Config
	courier  actor.Ref[any]
	releases releases

	mu      sync.Mutex
	askedAt time.Time // for the lag
	asking  bool
	lag     time.Duration
	lagAt   time.Time
	overAt  time.Time // the first of the consecutive answers above the limit; zero: the last answer was within the limit
}

// Start makes the deletions of a type wait for its courier. singleton starts the singleton with the factory of its instances.
func Start(sys *actor.System, cfg Config, singleton func(func(actor.Epoch) actor.Receiver[any]) (actor.Ref[any], error)) (*Outbox, error) {
	gate, err := retention.Of(sys)
	if err = errors.Join(err, register(sys.Registry()), startMarker(sys)); err != nil {
		return nil, err
	}
	o := &Outbox{sys: sys, cfg: cfg, releases: releases{known: map[membership.Node]release{}}}
	o.courier, err = singleton(func(epoch actor.Epoch) actor.Receiver[any] { return &instance{store: store{sys, cfg, epoch}} })
	if err != nil {
		return nil, err
	}
	gate.Add(retention.Reader{
		Name: "the outbox of " + cfg.Senders, OnlyMessages: true,
		Reads: func(id string) bool { return persistence.KindOf(id) == cfg.Senders }, Await: o.await,
	})
	return o, started.Put(sys, cfg.Senders, o)
}

// Outboxes returns the outboxes that a node has started, sorted by name.
func Outboxes(sys *actor.System) []*Outbox { return started.All[*Outbox](sys) }

// Senders returns the name of the type.
func (o *Outbox) Senders() string { return o.cfg.Senders }

// CanDecrypt implements outbox.Declaration.CanDecrypt.
func (o *Outbox) CanDecrypt(ctx context.Context) bool {
	return o.releases.canDecrypt(ctx, store{sys: o.sys, cfg: o.cfg})
}

// await returns nil when the messages that a persistence id has stored up to an event are decided or parked.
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

// The lag is requested at most every lagEvery while commands send, and an answer counts for lagLasts. The lag must stay above the limit
// for lagPersists, because a few messages from before a restart are old, but take no time.
const lagEvery, lagLasts, lagPersists = time.Second, 5 * time.Second, 3 * time.Second

// Admit returns an error while the courier is known to lag by more than [Config].LagMax. It doesn't block.
func (o *Outbox) Admit() error {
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

// noteLag records an answer. The caller holds the lock.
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

// Status asks the courier, wherever it runs.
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

// DeadLetters returns the latest [ListMax] messages without IfRefused that entities of this type have refused, oldest first.
func (o *Outbox) DeadLetters(ctx context.Context) ([]Summary, error) {
	answer, err := actor.Ask(ctx, o.courier, listMessages{To: core.DeadLetters()})
	return answer.List, err
}

// ErrAttempt wraps the cause for which the attempt of [Outbox.Retry] or [Outbox.Reject] has failed.
var ErrAttempt = codec.NewError("troupe.outbox.Attempt", "the receiver hasn't decided the message")

var errNoReceiver = fmt.Errorf("%w: name the type and the id of a receiver", persistence.ErrInvalid)

// Retry sends a receiver its next message without a pause, and returns the outcome of that attempt. It returns nil if no message waits.
func (o *Outbox) Retry(ctx context.Context, to outbox.Address) error {
	return o.Reject(ctx, to, persistence.Offset{})
}

// Reject makes a receiver store a refusal of each message up to an offset that it hasn't decided yet, without calling Decide. If
// an attempt fails, or the courier moves, Reject returns an error and the remaining messages stay. An offset beyond the courier's
// counts as the courier's. A damaged message, or one for a type that no member has, is ended by the courier itself.
func (o *Outbox) Reject(ctx context.Context, to outbox.Address, through persistence.Offset) error {
	if to == core.DeadLetters() {
		return errNoReceiver
	}
	_, err := actor.Ask(ctx, o.courier, retry{To: to, Reject: outbox.Offset(through)})
	return err
}
