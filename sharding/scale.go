package sharding

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// workersMax is the maximum number of workers. Each has its own shard.
const workersMax = 1024

// scale is the number of workers, with a revision that grows with every change.
type scale struct {
	Revision uint64
	Count    int
}

// Messages about the scale of a daemon.
type (
	getScale struct{}
	rescale  struct{ Count int }
)

func (s scale) id(index int) string { return fmt.Sprintf("%d.%d.%d", s.Revision, s.Count, index) }

// parseWorker parses the id of a worker.
func parseWorker(id string) (s scale, index int, err error) {
	parts := strings.Split(id, ".")
	if len(parts) != 3 {
		return s, 0, fmt.Errorf("%.40q is no worker", id)
	}
	var errs [3]error
	s.Revision, errs[0] = strconv.ParseUint(parts[0], 10, 64)
	s.Count, errs[1] = strconv.Atoi(parts[1])
	index, errs[2] = strconv.Atoi(parts[2])
	if err := errors.Join(errs[:]...); err != nil || index < 0 || index >= s.Count || s.Count > workersMax {
		return s, 0, fmt.Errorf("%.40q is no worker", id)
	}
	return s, index, nil
}

// knownScale is the newest scale that a node has heard of. The region's turn updates it.
type knownScale struct{ atomic.Pointer[scale] }

// receive handles a scale or a getScale.
func (k *knownScale) receive(ctx *actor.Context) {
	known := k.Load()
	switch m, isScale := ctx.Message().(scale); {
	case isScale:
		if known == nil || known.Revision < m.Revision {
			k.Store(&m)
		}
	case known != nil:
		ctx.Reply(*known)
	default:
		ctx.Reply(scale{})
	}
}

func (getScale) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

func (*getScale) DecodeWire(codec.Scope, []byte) error { return nil }

// AppendWire appends the revision and the count.
func (s scale) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(wire.AppendUvarint(b, s.Revision), uint64(s.Count)), nil
}

func (s *scale) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	s.Revision, s.Count = r.Uvarint(), readCount(r)
	return r.Err()
}

func readCount(r *wire.Reader) int {
	n := r.Uvarint()
	if n > workersMax {
		r.Fail("%d workers", n)
	}
	return int(n)
}

// AppendWire appends the count.
func (m rescale) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(b, uint64(m.Count)), nil
}

func (m *rescale) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Count = readCount(r)
	return r.Err()
}
