//go:build protoactor

package main

import (
	"fmt"
	"log/slog"
	"time"

	proto "github.com/asynkron/protoactor-go/actor"
	protoremote "github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

func otherRuntimes() []string { return []string{protoActor} }

// protoEnd is the client that runs the workloads on Proto.Actor in its default configuration.
// Proto.Actor requires Protocol Buffers for remote messages, so a one-way message is a StringValue,
// a request is an Empty, and the reply is the number of one-way messages received.
type protoEnd struct {
	root  *proto.RootContext
	there *proto.PID
	notes int // number of one-way messages sent so far
}

func startProtoActor() *proto.ActorSystem {
	quiet := func(*proto.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	sys := proto.NewActorSystem(proto.WithLoggerFactory(quiet))
	protoremote.NewRemote(sys, protoremote.Configure("127.0.0.1", 0)).Start()
	return sys
}

func serveProtoActor() (addr string, err error) {
	sys := startProtoActor()
	var notes int64
	_, err = sys.Root.SpawnNamed(proto.PropsFromFunc(func(ctx proto.Context) {
		switch ctx.Message().(type) {
		case *wrapperspb.StringValue:
			notes++
		case *emptypb.Empty:
			ctx.Respond(wrapperspb.Int64(notes))
		}
	}), "there")
	return sys.Address(), err
}

func dialProtoActor(addr string) (exchanger, error) {
	p := &protoEnd{root: startProtoActor().Root, there: proto.NewPID(addr, "there")}
	return p, p.ask() // the first ask opens the connection
}

// ask makes one request, and returns an error unless the server has received all one-way messages
// sent so far.
func (p *protoEnd) ask() error {
	reply, err := p.root.RequestFuture(p.there, &emptypb.Empty{}, time.Minute).Result()
	if arrived, _ := reply.(*wrapperspb.Int64Value); err == nil && arrived.GetValue() != int64(p.notes) {
		err = fmt.Errorf("%d of %d messages have arrived", arrived.GetValue(), p.notes)
	}
	return err
}

func (p *protoEnd) oneWay(n int) (time.Duration, error) {
	begun := time.Now()
	for range n {
		p.root.Send(p.there, wrapperspb.String(text))
	}
	p.notes += n
	err := p.ask()
	return time.Since(begun), err
}

func (p *protoEnd) rounds(n, atOnce int, askers bool) (time.Duration, error) {
	if !askers {
		return 0, fmt.Errorf("%s is only measured with separate askers", protoActor)
	}
	return compare.Each(n, atOnce, func(int) error { return p.ask() })
}
