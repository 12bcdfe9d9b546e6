package main

import (
	"encoding/binary"
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

// note is the message that is told, published and delivered.
type note struct {
	N    int64
	Text string
}

// question is answered with the number of notes that have arrived before it.
type question struct {
	actor.Returns[answer]
	Text string
}
type answer struct{ N int64 }

// order makes a host prepare something, or count what it has.
type order struct {
	actor.Returns[answer]
	Do      string // one of the constants below
	N, Keys int
	To      actor.PID
}

// What a host can do.
const (
	fill      = "fill"      // set N keys of the distributed data
	send      = "send"      // N notes to the actor To
	greet     = "greet"     // nothing: the order only carries a ref
	find      = "find"      // count the actors registered under as many service keys
	subscribe = "subscribe" // N guests, in turn, to as many topics
	heard     = "heard"     // count the notes that guests have received
	consume   = "consume"   // start N workers for the producer To
)

func registerTypes(reg *codec.Registry) error {
	return errors.Join(codec.Register[note](reg, "note"), codec.Register[question](reg, "question"),
		codec.Register[answer](reg, "answer"), codec.Register[order](reg, "order"))
}

// AppendWire appends the note.
func (m note) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(binary.BigEndian.AppendUint64(b, uint64(m.N)), m.Text...), nil
}

// DecodeWire reads it.
func (m *note) DecodeWire(_ codec.Scope, b []byte) (err error) {
	if m.N, err = readNumber(b); err == nil {
		m.Text = string(b[8:])
	}
	return err
}

// AppendWire appends the question.
func (m question) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(b, m.Text...), nil
}

// DecodeWire reads it.
func (m *question) DecodeWire(_ codec.Scope, b []byte) error {
	m.Text = string(b)
	return nil
}

// AppendWire appends the answer.
func (m answer) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return binary.BigEndian.AppendUint64(b, uint64(m.N)), nil
}

// DecodeWire reads it.
func (m *answer) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.N, err = readNumber(b)
	return err
}

func readNumber(b []byte) (int64, error) {
	if len(b) < 8 {
		return 0, errors.New("number cut off")
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}
