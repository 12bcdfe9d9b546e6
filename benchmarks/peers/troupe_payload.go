package main

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
	"github.com/troupe-go/troupe/codec"
)

// The questions with large payloads. Each is answered with its checksum.
type (
	upload struct {
		actor.MessageOf[any]
		actor.Returns[counter.Answer]
		Data []byte
	}
	order struct {
		actor.MessageOf[any]
		actor.Returns[counter.Answer]
		Items []contender.Item
	}
)

func registerPayloads(r *codec.Registry) error {
	return errors.Join(codec.Register[upload](r, "upload", codec.MaxSize(contender.PayloadMax)), codec.Register[order](r, "order"))
}

// checker is the actor that answers uploads and orders.
type checker struct{}

func newChecker() actor.Receiver[any] { return checker{} }

func (checker) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case upload:
		actor.Reply(ctx, m, counter.Answer{N: contender.Checksum(m.Data)})
	case order:
		sum := 0
		for _, item := range m.Items {
			sum += item.Checksum()
		}
		actor.Reply(ctx, m, counter.Answer{N: sum})
	}
}

// Uploader implements [contender.Runtime].
func (n *node) Uploader(host string) (contender.Uploader, error) {
	return uploader{n.System().RefAt(host, "/user/checker")}, nil
}

// uploader implements [contender.Uploader].
type uploader struct{ checker actor.Ref[any] }

func (u uploader) AskBytes(b []byte) (int, error) {
	answer, err := actor.Call(actor.WithAskTimeout(context.Background(), contender.Timeout), u.checker, upload{Data: b})
	return answer.N, err
}

func (u uploader) Prepare(items []contender.Item) func() (int, error) {
	return func() (int, error) {
		answer, err := actor.Call(actor.WithAskTimeout(context.Background(), contender.Timeout), u.checker, order{Items: items})
		return answer.N, err
	}
}
