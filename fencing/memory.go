package fencing

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

// ErrFull is returned for a new resource name when a [Memory] already tracks NamesMax names. Remove
// unused names with [Memory.Forget], or raise NamesMax.
var ErrFull = codec.NewError("troupe.fencing.Full", "too many names")

// Memory guards resources of one process, such as a file, a device, or the state behind an HTTP
// service. Its epochs are lost when the process exits. For a resource that outlives the process or
// is shared by several processes, use a [SQL] or a [Table].
//
// The zero value is ready for use. A Memory is safe for concurrent use and must not be copied.
type Memory struct {
	// System publishes each refusal as an event of type [Refused]. If it is nil, refusals
	// are only counted.
	System *actor.System
	// NamesMax is the maximum number of resource names whose epochs are remembered. Calls for
	// further names fail with [ErrFull]. Default 1,000,000, which take about 120 MB.
	NamesMax int

	refused atomic.Uint64
	mu      sync.Mutex // guards fences and what they contain
	fences  map[string]*fence
}

const namesMax = 1_000_000

// Do calls f and returns its error. If an epoch newer than epoch has been seen for the named
// resource, Do returns a [Refused] instead. If calls with older epochs are still running, Do first
// waits until they finish or ctx is done. Further calls with older epochs are refused even if Do
// gives up waiting. Calls with the same epoch run concurrently.
//
// f must not call Do with the same name and a newer epoch, because the inner call would wait for f
// to return.
func (m *Memory) Do(ctx context.Context, name string, epoch actor.Epoch, f func() error) error {
	leave, err := m.enter(ctx, name, epoch)
	if err != nil {
		return err
	}
	defer leave()
	return f()
}

// Claim records epoch for the named resource, so that calls with older epochs are refused. When
// Claim has returned without an error, no call with an older epoch is running.
func (m *Memory) Claim(ctx context.Context, name string, epoch actor.Epoch) error {
	return m.Do(ctx, name, epoch, func() error { return nil })
}

// Forget discards the epoch that is recorded for name. Call it only when the resource no longer
// exists, because the next call for that name is accepted with any epoch.
func (m *Memory) Forget(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.fences, name)
}

// Refusals returns how many calls were refused because their epoch was too old.
func (m *Memory) Refusals() uint64 { return m.refused.Load() }

// enter waits until no call with an older epoch is running on the named resource. It fails if epoch
// is too old. After a success, the caller must call leave when its work is done.
func (m *Memory) enter(ctx context.Context, name string, epoch actor.Epoch) (leave func(), err error) {
	for {
		f, wait, err := m.try(name, epoch)
		if err != nil {
			return nil, err
		}
		if wait == nil {
			return func() { m.leave(f, epoch) }, nil
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, fmt.Errorf("%s: a call under an older epoch is still running: %w", name, context.Cause(ctx))
		}
	}
}

func (m *Memory) try(name string, epoch actor.Epoch) (*fence, <-chan struct{}, error) {
	m.mu.Lock()
	f := m.fences[name]
	if f == nil {
		if limit := cmp.Or(m.NamesMax, namesMax); len(m.fences) >= limit {
			m.mu.Unlock()
			return nil, nil, fmt.Errorf("%s: %w: NamesMax is %d", name, ErrFull, limit)
		}
		if m.fences == nil {
			m.fences = map[string]*fence{}
		}
		f = &fence{}
		m.fences[name] = f
	}
	wait, ok := f.enter(epoch)
	newest := f.newest
	m.mu.Unlock()
	if !ok { // publish without the lock, because a subscriber's full mailbox may block
		return nil, nil, refuse(&m.refused, m.System, Refused{Name: name, Epoch: epoch, Newest: newest})
	}
	return f, wait, nil
}

func (m *Memory) leave(f *fence, epoch actor.Epoch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f.leave(epoch)
}
