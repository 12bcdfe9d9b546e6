package core

import (
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// This file encodes the messages of a pruning round, which message.go declares.

func appendReplicas(b []byte, replicas []crdt.Replica) []byte {
	b = wire.AppendUvarint(b, uint64(len(replicas)))
	for _, r := range replicas {
		b = wire.AppendUint64(b, uint64(r))
	}
	return b
}

func readReplicas(r *wire.Reader) []crdt.Replica {
	var replicas []crdt.Replica
	for range r.Count(8) {
		replicas = append(replicas, crdt.Replica(r.Uint64()))
	}
	return replicas
}

// AppendWire implements codec's encoding.
func (m Count) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(appendReplicas(b, m.Replicas), m.Members), nil
}

// DecodeWire implements codec's decoding.
func (m *Count) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Replicas, m.Members = readReplicas(r), r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Counted) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(wire.AppendUint64(b, m.Set), m.Trace), nil
}

// DecodeWire implements codec's decoding.
func (m *Counted) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Set, m.Trace = r.Uint64(), r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Prune) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(b, m.Set), nil
}

// DecodeWire implements codec's decoding.
func (m *Prune) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Set = r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m WantRetired) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(b, m.Set), nil
}

// DecodeWire implements codec's decoding.
func (m *WantRetired) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Set = r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Retired) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendReplicas(b, m.Replicas), nil
}

// DecodeWire implements codec's decoding.
func (m *Retired) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Replicas = readReplicas(r)
	return r.Err()
}
