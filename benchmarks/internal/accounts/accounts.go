package accounts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Kind is the entity type in all workloads, and EventName is the wire name of its only event type.
// An encoded event is about 200 bytes long.
const (
	Kind      = "account"
	EventName = "bench.Deposited.v1"
)

type (
	deposited struct {
		Number int
		Note   []byte
	}
	// deposit asks an account to store one event. The reply is the account's new event count.
	deposit struct {
		actor.Returns[int]
		Number int
	}
	show struct{ actor.Returns[int] }
)

var (
	note = bytes.Repeat([]byte("troupe"), 30)
	// Epoch is the epoch of all entities.
	Epoch = actor.Epoch{Cluster: 1, Node: 1, Count: 1}
	// Payload is an encoded event.
	Payload = encoded(1)
)

// ID returns the persistence id of entity i.
func ID(i int) string { return fmt.Sprintf("%s/%d", Kind, i) }

func registry() *codec.Registry {
	r := codec.NewRegistry()
	if err := codec.Register[deposited](r, EventName); err != nil {
		panic(err)
	}
	return r
}

func encoded(number int) []byte {
	_, p, err := (*persistence.Adapters)(nil).Encode(codec.Scope{Registry: registry()}, deposited{number, note})
	if err != nil {
		panic(err)
	}
	return p
}

// Stored returns encoded events with the sequence numbers in the range [from, to], ready to append
// to a journal.
func Stored(from, to int) []persistence.Event {
	events := make([]persistence.Event, 0, to-from+1)
	for seq := from; seq <= to; seq++ {
		events = append(events, persistence.Event{Seq: uint64(seq), Name: EventName, Payload: Payload, Time: time.Unix(int64(seq), 0)})
	}
	return events
}

// account is an event-sourced behaviour whose state is the number of events that it has stored.
type account struct {
	persistence.Effects[int, deposited]
}

func (a account) Decide(count int, command any) persistence.Effect[int, deposited] {
	switch m := command.(type) {
	case deposit:
		return persistence.ReplyWith(a.Persist(deposited{m.Number, note}), m, func(count int) int { return count })
	case show:
		return persistence.Reply(a.None(), m, count)
	}
	return a.Unhandled()
}

func (account) Evolve(count int, _ deposited) int { return count + 1 }

// Running is a set of account entities and the actor system that runs them.
type Running struct {
	sys  *actor.System
	refs []actor.Ref[any]
}

// Start spawns n entities that store their events in journal. It doesn't wait for them to recover;
// see [Running.Recovered].
func Start(journal persistence.Journal, n int) (*Running, error) {
	log := zerolog.New(os.Stderr).Level(zerolog.WarnLevel)
	sys, err := actor.NewSystem("bench", actor.Config{Registry: registry(), Logger: &log, AskTimeout: time.Minute})
	if err != nil {
		return nil, err
	}
	all, permits := &Running{sys: sys}, persistence.NewPermits(0)
	for i := range n {
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
			return persistence.New(account{}, persistence.Config[int]{ID: ID(i), Journal: journal, Epoch: Epoch, Permits: permits})
		})
		if err != nil {
			return nil, errors.Join(err, all.Stop())
		}
		all.refs = append(all.refs, ref)
	}
	return all, nil
}

// System returns the actor system of the entities.
func (a *Running) System() *actor.System { return a.sys }

// Stop stops the actor system.
func (a *Running) Stop() error { return a.sys.Stop(context.Background()) }

// Deposit makes entity i store an event, and returns an error unless the event's sequence number is
// seq.
func (a *Running) Deposit(ctx context.Context, i, seq int) error {
	return a.ask(ctx, i, deposit{Number: seq}, seq)
}

// ask sends command to entity i, and checks that the event count in the reply equals want. If want
// is 0, any count is accepted.
func (a *Running) ask(ctx context.Context, i int, command any, want int) error {
	got, err := actor.AskAs[int](ctx, a.refs[i], command)
	if err == nil && want != 0 && got != want {
		err = fmt.Errorf("entity %d has %d events, want %d", i, got, want)
	}
	return err
}

// Recovered waits until every entity has recovered. Unless events is 0, it also checks that each
// entity has that many events.
func (a *Running) Recovered(ctx context.Context, events int) error {
	_, err := compare.Each(len(a.refs), len(a.refs), func(i int) error { return a.ask(ctx, i, show{}, events) })
	return err
}
