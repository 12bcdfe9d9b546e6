package sharding

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// maxWorkers is the maximum number of workers. Each has its own shard.
const maxWorkers = 1024

// generation identifies one set of a daemon's workers. Count is the number of workers, and Revision
// increases with every rescale.
type generation struct {
	Revision uint64
	Count    int
}

// scale specifies which of a daemon's workers may run. A rescale uses two revisions. In the first,
// Count is 0, so no worker starts and messages are buffered. The second has the new Count, and is
// announced when all old workers have stopped.
type scale struct {
	generation
	// Configured is the DaemonConfig.Count on the node that decided the number of workers.
	Configured int
	// During a rescale, Target is the new number of workers, and Former identifies the workers that
	// must stop.
	Target int
	Former generation
}

// MarkPollEcho keeps troupetest from counting this message as activity of an idle node.
func (scale) MarkPollEcho() {}

// known reports whether s is set. A node that doesn't know the number of workers yet answers with
// the zero value.
func (s scale) known() bool { return s.generation != generation{} }

// Requests to read and to change the number of a daemon's workers.
type (
	getScale struct{}
	rescale  struct{ Count int }
)

// MarkPollEcho keeps troupetest from counting this message as activity of an idle node.
func (getScale) MarkPollEcho() {}

func (s generation) id(index int) string { return fmt.Sprintf("%d.%d.%d", s.Revision, s.Count, index) }

// parseWorker parses the entity id of a sharded daemon's worker, which has the form
// "revision.count.index". It returns the revision and the total number of workers in s, and the
// worker's own number in index.
func parseWorker(id string) (s generation, index int, err error) {
	parts := strings.Split(id, ".")
	if len(parts) != 3 {
		return s, 0, fmt.Errorf("%.40q is no worker", id)
	}
	var errs [3]error
	s.Revision, errs[0] = strconv.ParseUint(parts[0], 10, 64)
	s.Count, errs[1] = strconv.Atoi(parts[1])
	index, errs[2] = strconv.Atoi(parts[2])
	if err := errors.Join(errs[:]...); err != nil || index < 0 || index >= s.Count || s.Count > maxWorkers {
		return s, 0, fmt.Errorf("%.40q is no worker", id)
	}
	return s, index, nil
}

func (getScale) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

func (*getScale) DecodeWire(codec.Scope, []byte) error { return nil }

// AppendWire appends Revision and Count. If Configured is set, a 1 and the remaining fields follow.
func (s scale) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendUvarint(b, s.Revision), uint64(s.Count))
	if s.Configured == 0 {
		return b, nil
	}
	for _, n := range []uint64{1, uint64(s.Configured), uint64(s.Target), s.Former.Revision, uint64(s.Former.Count)} {
		b = wire.AppendUvarint(b, n)
	}
	return b, nil
}

func (s *scale) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	s.Revision, s.Count = r.Uvarint(), readCount(r)
	if r.Len() > 0 && r.Byte() == 1 {
		s.Configured = readCount(r)
		if s.Configured > 0 {
			s.Target, s.Former = readCount(r), generation{r.Uvarint(), readCount(r)}
		}
	}
	return r.Err()
}

func readCount(r *wire.Reader) int {
	n := r.Uvarint()
	if n > maxWorkers {
		r.Fail("%d workers", n)
	}
	return int(n)
}

func (m rescale) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(b, uint64(m.Count)), nil
}

func (m *rescale) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Count = readCount(r)
	return r.Err()
}
