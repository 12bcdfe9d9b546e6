package main

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

const askTimeout = 10 * time.Second

// Ordinary messages are plain structs.
type (
	// question is answered with its number, by actors and entities alike.
	question struct {
		actor.Returns[answer]
		N int64
	}
	answer struct{ N int64 }
)

// Tuned messages have the same fields, and encode themselves.
type (
	tunedQuestion struct {
		actor.Returns[tunedAnswer]
		N int64
	}
	tunedAnswer answer
)

func register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[question](reg, "question"), codec.Register[answer](reg, "answer"), codec.Register[end](reg, "end"),
		codec.Register[tunedQuestion](reg, "tunedQuestion"), codec.Register[tunedAnswer](reg, "tunedAnswer"),
	)
}

type askFunc func(actor.Ref[any]) error

func askOrdinary(to actor.Ref[any]) error {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	_, err := actor.Ask(ctx, to, question{})
	return err
}

func askTuned(to actor.Ref[any]) error {
	_, err := actor.Ask(context.Background(), to, tunedQuestion{})
	return err
}

func (m tunedQuestion) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNumber(b, m.N)
}

func (m *tunedQuestion) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.N, err = readNumber(b)
	return err
}

func (m tunedAnswer) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return appendNumber(b, m.N) }

func (m *tunedAnswer) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.N, err = readNumber(b)
	return err
}

func appendNumber(b []byte, n int64) ([]byte, error) {
	return binary.BigEndian.AppendUint64(b, uint64(n)), nil
}

func readNumber(b []byte) (int64, error) {
	if len(b) < 8 {
		return 0, errors.New("number cut off")
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}
