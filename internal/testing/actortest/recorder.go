package actortest

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// NewSystem returns a system that logs nothing, and stops with the test.
func NewSystem(t *testing.T) *actor.System {
	t.Helper()
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
	check(t, err)
	t.Cleanup(func() { check(t, sys.Stop(context.Background())) })
	return sys
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Recorder records the messages that it receives, and the values that are added.
type Recorder struct {
	mu   sync.Mutex
	seen []any
	news chan struct{}
}

// NewRecorder returns a recorder. Adding blocks when 1,000 entries haven't been awaited.
func NewRecorder() *Recorder { return &Recorder{news: make(chan struct{}, 1000)} }

// SpawnRecorder spawns a recorder as an actor.
func SpawnRecorder(t *testing.T, s actor.Spawner, name string) (*Recorder, actor.PID) {
	t.Helper()
	r := NewRecorder()
	pid, err := s.Spawn(name, func() actor.Actor { return r })
	check(t, err)
	return r, pid
}

// Receive implements [actor.Actor].
func (r *Recorder) Receive(ctx *actor.Context) { r.Add(ctx.Message()) }

// Add records a value.
func (r *Recorder) Add(v any) {
	r.mu.Lock()
	r.seen = append(r.seen, v)
	r.mu.Unlock()
	r.news <- struct{}{}
}

// Seen returns all entries so far.
func (r *Recorder) Seen() []any {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.seen)
}

// Count returns the number of entries.
func (r *Recorder) Count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.seen)
}

// Next waits for n more entries, and returns all entries so far.
func (r *Recorder) Next(t *testing.T, n int) []any {
	t.Helper()
	for range n {
		select {
		case <-r.news:
		case <-time.After(time.Minute):
			t.Fatalf("nothing more came; so far: %v", r.Seen())
		}
	}
	return r.Seen()
}
