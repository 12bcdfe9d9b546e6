package sqlite_test

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/measured"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

// freeze sends SIGSTOP and waits until the process has stopped. A thread that is syncing a file stops
// only after the sync.
func (p *process) freeze(t *testing.T) {
	t.Helper()
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGSTOP))
	var status syscall.WaitStatus
	_, err := syscall.Wait4(p.cmd.Process.Pid, &status, syscall.WUNTRACED, nil)
	require.NoError(t, err)
	require.True(t, status.Stopped(), "the process has ended")
}

// A process is frozen in the middle of a transaction. The others can't write until it continues, but
// they soon learn which process it is, and nothing is lost.
func TestAFrozenProcessIsNamed(t *testing.T) {
	path := file(t)
	const limit = 200 * time.Millisecond
	store := open(t, path, sqlite.Config{BusyTimeout: limit})
	other := start(t, "writer", path)
	acknowledged, ended := map[string]uint64{}, make(chan struct{})
	first := other.read(1)
	go func() { // the process would block if nobody read its output
		defer close(ended)
		for _, line := range append(first, other.read(-1)...) {
			var id string
			var seq uint64
			if _, err := fmt.Sscanf(line, "%s %d", &id, &seq); err == nil {
				acknowledged[id] = seq
			}
		}
	}()
	ctx, pid, own := context.Background(), other.cmd.Process.Pid, uint64(0)
	append := func() error {
		err := store.Append(ctx, "own", actor.Epoch{}, one(own+1))
		if err == nil {
			own++
		}
		return err
	}
	var err error
	for n := range 1000 { // repeat until it is frozen while it holds the lock
		other.freeze(t)
		if err = append(); err != nil {
			t.Logf("it had the lock at attempt %d", n+1)
			break
		}
		require.NoError(t, other.cmd.Process.Signal(syscall.SIGCONT))
	}
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.NotErrorIs(t, err, persistence.ErrInDoubt)
	stopped := fmt.Sprintf("process %d (sqlite.test) keeps it locked and is stopped; let it continue (kill -CONT %d) or end it", pid, pid)
	require.ErrorContains(t, err, stopped)
	began := time.Now()
	require.ErrorContains(t, append(), stopped)
	measured.AtMost(t, time.Since(began), 20*limit, "the time until the refusal")
	require.ErrorContains(t, store.Err(), stopped)
	_, err = sqlite.Open(path, sqlite.Config{BusyTimeout: limit})
	require.ErrorContains(t, err, stopped)
	highest, err := store.HighestSeq(ctx, "own")
	require.NoError(t, err, "readers don't wait")
	require.Equal(t, own, highest)

	require.NoError(t, other.cmd.Process.Signal(syscall.SIGCONT))
	require.Eventually(t, func() bool { return append() == nil }, time.Minute, time.Millisecond)
	require.NoError(t, other.cmd.Process.Kill())
	<-ended
	require.NotEmpty(t, acknowledged)
	for id, last := range acknowledged {
		highest, err := store.HighestSeq(ctx, id)
		require.NoError(t, err)
		require.GreaterOrEqual(t, highest, last, "acknowledged events of %s", id)
	}
}
