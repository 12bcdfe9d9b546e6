package main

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

// The events of all workloads: about 200 bytes each, stored under one name.
const (
	kind      = "account"
	eventName = "bench.Deposited.v1"
)

type (
	deposited struct {
		Number int
		Note   []byte
	}
	// deposit is the command; the answer is the number of events.
	deposit struct {
		actor.Returns[int]
		Number int
	}
	show struct{ actor.Returns[int] }
)

var (
	note    = bytes.Repeat([]byte("troupe"), 30)
	epoch   = actor.Epoch{Cluster: 1, Node: 1, Count: 1}
	payload = encoded(1)
)

func idOf(i int) string { return fmt.Sprintf("%s/%d", kind, i) }

func registry() *codec.Registry {
	r := codec.NewRegistry()
	if err := codec.Register[deposited](r, eventName); err != nil {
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

// stored returns the events from one number to another, both included.
func stored(from, to int) []persistence.Event {
	events := make([]persistence.Event, 0, to-from+1)
	for seq := from; seq <= to; seq++ {
		events = append(events, persistence.Event{Seq: uint64(seq), Name: eventName, Payload: payload, Time: time.Unix(int64(seq), 0)})
	}
	return events
}

// account counts its events.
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

// accounts are running entities.
type accounts struct {
	sys  *actor.System
	refs []actor.Ref[any]
}

// start starts n entities on a journal. Their recoveries go on in the background.
func start(journal persistence.Journal, n int) (*accounts, error) {
	log := zerolog.New(os.Stderr).Level(zerolog.WarnLevel)
	sys, err := actor.NewSystem("bench", actor.Config{Registry: registry(), Logger: &log, AskTimeout: time.Minute})
	if err != nil {
		return nil, err
	}
	all, permits := &accounts{sys: sys}, persistence.NewPermits(0)
	for i := range n {
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
			return persistence.New(account{}, persistence.Config[int]{ID: idOf(i), Journal: journal, Epoch: epoch, Permits: permits})
		})
		if err != nil {
			return nil, errors.Join(err, all.stop())
		}
		all.refs = append(all.refs, ref)
	}
	return all, nil
}

func (a *accounts) stop() error { return a.sys.Stop(context.Background()) }

// ask asks entity i and checks the answer; want 0 accepts any.
func (a *accounts) ask(ctx context.Context, i int, command any, want int) error {
	got, err := actor.AskAs[int](ctx, a.refs[i], command)
	if err == nil && want != 0 && got != want {
		err = fmt.Errorf("entity %d has %d events, want %d", i, got, want)
	}
	return err
}

// recovered waits until every entity has answered that it has so many events.
func (a *accounts) recovered(ctx context.Context, events int) error {
	_, err := compare.Each(len(a.refs), len(a.refs), func(i int) error { return a.ask(ctx, i, show{}, events) })
	return err
}
