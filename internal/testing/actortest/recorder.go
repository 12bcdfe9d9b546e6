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

// NewSystem returns an actor system with logging disabled. The system is stopped when the test
// ends.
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

// Recorder is an actor that records every message it receives, for a test to inspect. A test can
// also record values directly with [Recorder.Add].
type Recorder struct {
	mu   sync.Mutex
	seen []any
	news chan struct{}
}

// NewRecorder returns an empty recorder. [Recorder.Add] blocks while there are 1,000 entries that
// [Recorder.Next] has not yet consumed.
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

// Next waits until n entries have been recorded beyond those that earlier calls waited for, and
// returns all entries so far. It fails the test if no entry arrives for a minute.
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
