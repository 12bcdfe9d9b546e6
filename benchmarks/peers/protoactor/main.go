// Command protoactor runs the workloads of the command peers on Proto.Actor. The variants are its
// three mailboxes: "default", "lock-free" and "bounded". Proto.Actor's own benchmarks use the bounded
// one, which makes senders wait.
package main

import (
	"fmt"
	"log/slog"
	"os"
	"sync"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"

	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/message"
)

func main() { os.Exit(contender.Main(start)) }

type counter struct{ told int64 }

func (c *counter) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case message.Tick, *message.Note:
		c.told++
	case *message.Number:
		ctx.Respond(&message.Number{Value: c.told + m.Value})
	case message.LocalNumber:
		ctx.Respond(message.LocalNumber{N: c.told + m.N})
	case *message.Upload:
		ctx.Respond(message.ChecksumOfUpload(m))
	case *message.Order:
		ctx.Respond(message.ChecksumOfOrder(m))
	case *sync.WaitGroup:
		m.Done()
	}
}

// peer implements [contender.Peer].
type peer struct {
	sys      *actor.ActorSystem
	mailbox  actor.PropsOption
	counters *actor.Props
}

func start(variant string) (contender.Peer, error) {
	mailboxes := map[string]actor.MailboxProducer{"default": actor.Unbounded(), "lock-free": actor.UnboundedLockfree(), "bounded": actor.Bounded(8192)}
	if mailboxes[variant] == nil {
		return nil, fmt.Errorf("there is no variant %q", variant)
	}
	enlargeNewStacks()
	onlyErrors := func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	}
	p := &peer{sys: actor.NewActorSystem(actor.WithLoggerFactory(onlyErrors)), mailbox: actor.WithMailbox(mailboxes[variant])}
	p.counters = actor.PropsFromProducer(func() actor.Actor { return &counter{} }, p.mailbox)
	return p, nil
}

func onLoopback() *remote.Config { return remote.Configure("127.0.0.1", 0) }

// configFor is like onLoopback, but raises the size limit for the group with large payloads.
func configFor(group string) *remote.Config {
	cfg := onLoopback()
	if group == contender.PayloadGroup {
		remote.WithServerOptions(grpc.MaxRecvMsgSize(contender.PayloadMax))(cfg)
	}
	return cfg
}

func (p *peer) spawn(receive actor.ReceiveFunc) *actor.PID {
	return p.sys.Root.Spawn(actor.PropsFromFunc(receive, p.mailbox))
}

func (p *peer) Host(group string) (string, error) {
	if group == contender.EntityGroup {
		return p.hostEntities(), nil
	}
	remote.NewRemote(p.sys, configFor(group)).Start()
	_, err := p.sys.Root.SpawnNamed(p.counters, "counter")
	return p.sys.Address(), err
}

func (p *peer) Uploader(host string) (contender.Uploader, error) {
	remote.NewRemote(p.sys, onLoopback()).Start()
	counter := actor.NewPID(host, "counter")
	ask := func(question any) (any, error) {
		return p.sys.Root.RequestFuture(counter, question, contender.Timeout).Result()
	}
	return message.Uploader(ask), nil
}

func (p *peer) Counter(host string) (contender.Counter, error) {
	c := &counterClient{root: p.sys.Root, isLocal: host == ""}
	oneWay := func(i int) any { return message.Tick{N: i} }
	if c.isLocal {
		c.counter = p.sys.Root.Spawn(p.counters)
	} else {
		remote.NewRemote(p.sys, onLoopback()).Start()
		c.counter = actor.NewPID(host, "counter")
		oneWay = func(i int) any { return &message.Note{Number: int32(i), Name: contender.Text} }
	}
	c.sender = p.spawn(func(ctx actor.Context) {
		if question, ok := ctx.Message().(*message.Number); ok {
			for i := range int(question.Value) {
				ctx.Send(c.counter, oneWay(i))
			}
			ctx.Forward(c.counter)
		}
	})
	return c, nil
}

// counterClient implements [contender.Counter].
type counterClient struct {
	root            *actor.RootContext
	counter, sender *actor.PID
	isLocal         bool
}

func (c *counterClient) Ask(n int) (int, error) {
	return message.ValueOf(c.root.RequestFuture(c.counter, message.Question(n, c.isLocal), contender.Timeout).Result())
}

func (c *counterClient) Tell(n int) (int, error) {
	return message.ValueOf(c.root.RequestFuture(c.sender, &message.Number{Value: int64(n)}, contender.Timeout).Result())
}

func (p *peer) PingPong(rounds int) (int, error) {
	last := make(chan int, 1)
	var ping *actor.PID
	pong := p.spawn(func(ctx actor.Context) {
		if _, ok := ctx.Message().(message.Tick); ok {
			ctx.Send(ping, ctx.Message())
		}
	})
	ping = p.spawn(func(ctx actor.Context) {
		if ball, ok := ctx.Message().(message.Tick); ok && ball.N < rounds {
			ctx.Send(pong, message.Tick{N: ball.N + 1})
		} else if ok {
			last <- ball.N
		}
	})
	p.sys.Root.Send(ping, message.Tick{})
	return <-last, nil
}

func (p *peer) Spawn(greeted *sync.WaitGroup) (func() error, error) {
	pid := p.sys.Root.Spawn(p.counters)
	p.sys.Root.Send(pid, greeted)
	return func() error { return p.sys.Root.StopFuture(pid).Wait() }, nil
}
