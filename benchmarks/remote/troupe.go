package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote"
)

const askTimeout = 10 * time.Second

type (
	// note is the one-way message whose throughput is measured.
	note struct {
		N    int64
		Text string
	}
	// question asks the server how many note messages it has received.
	question struct {
		actor.Returns[answer]
		N int64
	}
	answer struct{ N int64 }
	begin  struct{ actor.Returns[answer] }
)

// newSystem starts a system with remoting. Compression is off, because the baseline doesn't compress.
func newSystem() (*actor.System, *remote.Remote, error) {
	reg := codec.NewRegistry()
	err := codec.RegisterAll(reg, codec.Named[note]("note"), codec.Named[question]("question"), codec.Named[answer]("answer"))
	if err != nil {
		return nil, nil, err
	}
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("bench", actor.Config{Logger: &quiet, Registry: reg})
	if err != nil {
		return nil, nil, err
	}
	rem, err := remote.Start(sys, remote.Config{CompressFrom: -1})
	return sys, rem, err
}

func serveTroupe() (string, error) {
	sys, rem, err := newSystem()
	if err != nil {
		return "", err
	}
	_, err = sys.Spawn("there", func() actor.Actor {
		got := int64(0)
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case note:
				got++
			case question:
				actor.Reply(ctx, m, answer{got})
			}
		})
	})
	return rem.Addr(), err
}

type troupe struct {
	sys   *actor.System
	there actor.PID
	notes int // number of one-way messages sent so far
}

func dialTroupe(addr string) (*troupe, error) {
	sys, _, err := newSystem()
	if err != nil {
		return nil, err
	}
	t := &troupe{sys: sys, there: sys.RefAt(addr, "/user/there")}
	_, err = t.ask() // the first ask opens the connection
	return t, err
}

func (t *troupe) ask() (answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	return actor.Ask(ctx, t.there, question{})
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
		if err == nil && a.N != int64(t.notes) {
			err = fmt.Errorf("%d of %d messages have arrived", a.N, t.notes)
		}
		return err
	}
}

func (t *troupe) oneWay(n int) (time.Duration, error) {
	begun := time.Now()
	for i := 1; i <= n; i++ {
		t.there.Tell(note{int64(i), text})
	}
	t.notes += n
	err := t.confirm()
	return time.Since(begun), err
}

func (t *troupe) rounds(n, atOnce int, askers bool) (time.Duration, error) {
	if askers {
		return compare.Each(n, atOnce, func(int) error { _, err := t.ask(); return err })
	}
	var ping any = question{}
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
			case answer:
				got++
				if got == n {
					ctx.Tell(owner, answer{int64(got)})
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
