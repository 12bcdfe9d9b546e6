// Command hollywood runs the workloads of the command peers on Hollywood. The variants differ in the
// first size of an inbox, which grows as needed: "default" (1,024 messages), "small" (2) and
// "large" (65,536).
package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/anthdm/hollywood/actor"
	"github.com/anthdm/hollywood/remote"

	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/message"
)

func main() { os.Exit(contender.Main(start)) }

type counter struct{ told int64 }

func newCounter() actor.Receiver { return &counter{} }

func (c *counter) Receive(ctx *actor.Context) {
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
	engine *actor.Engine
	inbox  actor.OptFunc
}

func start(variant string) (contender.Peer, error) {
	size, ok := map[string]int{"default": 1024, "small": 2, "large": 1 << 16}[variant]
	if !ok {
		return nil, fmt.Errorf("there is no variant %q", variant)
	}
	slog.SetLogLoggerLevel(slog.LevelError)
	engine, err := actor.NewEngine(actor.NewEngineConfig())
	return &peer{engine: engine, inbox: actor.WithInboxSize(size)}, err
}

// listen replaces the engine with one that has remoting. An engine can't report the port that it has
// got, so listen must choose a free one first. Another process may take that port before the engine
// does, and then listen tries another.
func (p *peer) listen(cfg remote.Config) (err error) {
	const attempts = 5
	for range attempts {
		if p.engine, err = engineOnFreePort(cfg); !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
	}
	return err
}

func engineOnFreePort(cfg remote.Config) (*actor.Engine, error) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	if err := free.Close(); err != nil {
		return nil, err
	}
	return actor.NewEngine(actor.NewEngineConfig().WithRemote(remote.New(free.Addr().String(), cfg)))
}

// configFor returns the default settings, except for the size limit that large payloads need.
func configFor(group string) remote.Config {
	if group == contender.PayloadGroup {
		return remote.NewConfig().WithBufferSize(contender.PayloadMax)
	}
	return remote.NewConfig()
}

func (p *peer) Host(group string) (string, error) {
	if err := p.listen(configFor(group)); err != nil {
		return "", err
	}
	p.engine.Spawn(newCounter, "counter", actor.WithID("1"), p.inbox)
	return p.engine.Address(), nil
}

func (p *peer) Uploader(host string) (contender.Uploader, error) {
	counter := actor.NewPID(host, "counter/1")
	ask := func(question any) (any, error) {
		return p.engine.Request(counter, question, contender.Timeout).Result()
	}
	return message.Uploader(ask), p.listen(configFor(contender.PayloadGroup))
}

func (p *peer) Entities(string) (contender.AskEntity, error) {
	return nil, errors.New("in Hollywood, a first message doesn't start an actor, so it has no entities")
}

func (p *peer) Counter(host string) (contender.Counter, error) {
	c := &counterClient{isLocal: host == ""}
	oneWay := func(i int) any { return message.Tick{N: i} }
	if c.isLocal {
		c.counter = p.engine.Spawn(newCounter, "counter", p.inbox)
	} else {
		if err := p.listen(remote.NewConfig()); err != nil {
			return nil, err
		}
		c.counter = actor.NewPID(host, "counter/1")
		oneWay = func(i int) any { return &message.Note{Number: int32(i), Name: contender.Text} }
	}
	c.engine = p.engine
	c.sender = p.engine.SpawnFunc(func(ctx *actor.Context) {
		if question, ok := ctx.Message().(*message.Number); ok {
			for i := range int(question.Value) {
				c.engine.Send(c.counter, oneWay(i)) // cheaper than ctx.Send, which names the sender
			}
			c.engine.SendWithSender(c.counter, question, ctx.Sender())
		}
	}, "sender")
	return c, nil
}

// counterClient implements [contender.Counter].
type counterClient struct {
	engine          *actor.Engine
	counter, sender *actor.PID
	isLocal         bool
}

// lostAfter is the timeout of the first attempt of an ask.
const lostAfter = 2 * time.Second

// Ask makes a second attempt after a missing or wrong answer. Hollywood names each request by a
// random number of 31 bits, so with 64 askers, about one in 30 million shares its name with another.
func (c *counterClient) Ask(n int) (int, error) {
	if got, err := message.ValueOf(c.engine.Request(c.counter, message.Question(n, c.isLocal), lostAfter).Result()); err == nil && got == n {
		return got, nil
	}
	fmt.Fprintln(os.Stderr, "Hollywood: repeating an ask after a missing or wrong answer")
	return message.ValueOf(c.engine.Request(c.counter, message.Question(n, c.isLocal), contender.Timeout).Result())
}

func (c *counterClient) Tell(n int) (int, error) {
	return message.ValueOf(c.engine.Request(c.sender, &message.Number{Value: int64(n)}, contender.Timeout).Result())
}

func (p *peer) PingPong(rounds int) (int, error) {
	last := make(chan int, 1)
	var ping *actor.PID
	pong := p.engine.SpawnFunc(func(ctx *actor.Context) {
		if _, ok := ctx.Message().(message.Tick); ok {
			p.engine.Send(ping, ctx.Message())
		}
	}, "pong", p.inbox)
	ping = p.engine.SpawnFunc(func(ctx *actor.Context) {
		if ball, ok := ctx.Message().(message.Tick); ok && ball.N < rounds {
			p.engine.Send(pong, message.Tick{N: ball.N + 1})
		} else if ok {
			last <- ball.N
		}
	}, "ping", p.inbox)
	p.engine.Send(ping, message.Tick{})
	return <-last, nil
}

func (p *peer) Spawn(greeted *sync.WaitGroup) (func() error, error) {
	pid := p.engine.Spawn(newCounter, "counter", p.inbox)
	p.engine.Send(pid, greeted)
	return func() error {
		<-p.engine.Poison(pid).Done()
		return nil
	}, nil
}
