package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
)

const askTimeout = 10 * time.Second

// begin starts the actor that pipelines round trips.
type begin struct{ actor.Returns[counter.Answer] }

func serveTroupe() (string, error) {
	sys, rem, err := system.Remote(actor.Config{}, counter.Register)
	if err != nil {
		return "", err
	}
	_, err = sys.Spawn("there", func() actor.Actor {
		var c counter.Counter
		return actor.Func(func(ctx *actor.Context) { c.Receive(ctx, ctx.Message()) })
	})
	return rem.Addr(), err
}

type troupe struct {
	sys   *actor.System
	there actor.PID
	notes int // number of one-way messages sent so far
}

func dialTroupe(addr string) (*troupe, error) {
	sys, _, err := system.Remote(actor.Config{}, counter.Register)
	if err != nil {
		return nil, err
	}
	t := &troupe{sys: sys, there: sys.RefAt(addr, "/user/there")}
	_, err = t.ask() // the first ask opens the connection
	return t, err
}

func (t *troupe) ask() (counter.Answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	return actor.Ask(ctx, t.there, counter.Question{})
}

// confirm asks the server for its count of one-way messages, and returns an error unless all have
// arrived. It retries after ErrBackpressure, because those messages may still fill the send buffer.
func (t *troupe) confirm() error {
	for {
		a, err := t.ask()
		if errors.Is(err, actor.ErrBackpressure) {
			time.Sleep(time.Millisecond)
			continue
		}
		if err == nil && a.N != t.notes {
			err = fmt.Errorf("%d of %d messages have arrived", a.N, t.notes)
		}
		return err
	}
}

func (t *troupe) oneWay(n int) (time.Duration, error) {
	begun := time.Now()
	for i := 1; i <= n; i++ {
		t.there.Tell(counter.Note{N: int64(i), Text: text})
	}
	t.notes += n
	err := t.confirm()
	return time.Since(begun), err
}

func (t *troupe) rounds(n, atOnce int, askers bool) (time.Duration, error) {
	if askers {
		return compare.Each(n, atOnce, func(int) error { _, err := t.ask(); return err })
	}
	var ping any = counter.Question{}
	pinger, err := t.sys.Spawn("pinger", func() actor.Actor {
		var owner actor.PID
		sent, got := 0, 0
		return actor.Func(func(ctx *actor.Context) {
			switch ctx.Message().(type) {
			case begin:
				owner = ctx.Sender()
				for range atOnce {
					ctx.Tell(t.there, ping)
				}
				sent = atOnce
			case counter.Answer:
				got++
				if got == n {
					ctx.Tell(owner, counter.Answer{N: got})
				} else if sent < n {
					sent++
					ctx.Tell(t.there, ping)
				}
			}
		})
	})
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	begun := time.Now()
	_, err = actor.Ask(ctx, pinger, begin{})
	return time.Since(begun), err
}
