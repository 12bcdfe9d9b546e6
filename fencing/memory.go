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

// ErrFull: a [Memory] holds as many names as it may. Forget those that aren't needed, or
// raise NamesMax.
var ErrFull = codec.NewError("troupe.fencing.Full", "too many names")

// Memory guards resources of one process, such as a file, a device, or the state behind an
// HTTP service. It forgets everything when the process ends. What outlives the process, or
// is shared by several, needs a [SQL] or a [Table].
//
// The zero value is ready for use. A Memory is safe for concurrent use and must not be
// copied.
type Memory struct {
	// System publishes each refusal as an event of type [Refused]. If it is nil, refusals
	// are only counted.
	System *actor.System
	// NamesMax is for how many names epochs are remembered. Calls for further names fail
	// with [ErrFull]. Default 1,000,000, which take about 120 MB.
	NamesMax int

	refused atomic.Uint64
	mu      sync.Mutex // guards fences and what they contain
	fences  map[string]*fence
}

const namesMax = 1_000_000

// Do calls f unless a newer epoch has been seen for the name, and returns f's error. If
// calls under older epochs are still running, Do waits for them, until ctx is done; new ones
// are refused even if it gives up. Calls under the same epoch run concurrently.
//
// f must not call Do with the same name and a newer epoch: that would wait for itself.
func (m *Memory) Do(ctx context.Context, name string, epoch actor.Epoch, f func() error) error {
	leave, err := m.admit(ctx, name, epoch)
	if err != nil {
		return err
	}
	defer leave()
	return f()
}

// Claim shuts out all older epochs. When it has returned without an error, no call under an
// older epoch is running.
func (m *Memory) Claim(ctx context.Context, name string, epoch actor.Epoch) error {
	return m.Do(ctx, name, epoch, func() error { return nil })
}

// Forget removes a name, whose resource must be gone. If the name is used again, every epoch
// is accepted at first.
func (m *Memory) Forget(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.fences, name)
}

// Refusals returns how many calls were refused because their epoch was too old.
func (m *Memory) Refusals() uint64 { return m.refused.Load() }

// admit waits until the call may run. The caller calls leave at its end.
func (m *Memory) admit(ctx context.Context, name string, epoch actor.Epoch) (leave func(), err error) {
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
	wait, ok := f.admit(epoch)
	newest := f.newest
	m.mu.Unlock()
	if !ok { // published without the lock, because a subscriber's full mailbox may make it wait
		return nil, nil, refuse(&m.refused, m.System, Refused{Name: name, Epoch: epoch, Newest: newest})
	}
	return f, wait, nil
}

func (m *Memory) leave(f *fence, epoch actor.Epoch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f.leave(epoch)
}
