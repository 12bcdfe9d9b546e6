package persistencetest_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

type notifying struct {
	*persistence.Memory
	notify func(f func()) (stop func())
}

func (j notifying) Notify(f func()) (stop func()) { return j.notify(f) }

func TestKitFailsASilentNotifier(t *testing.T) {
	failures := func(notify func(f func()) (stop func())) string {
		failures, _ := inVirtualTime(t, func(t testing.TB) {
			persistencetest.ReadJournal(t, func(testing.TB) persistencetest.ReadableJournal { return notifying{persistence.NewMemory(), notify} })
		})
		return failures
	}
	require.Contains(t, failures(func(func()) func() { return func() {} }), "Notifier")
	require.Contains(t, failures(func(f func()) func() { f(); return func() {} }), "Notifier", "a call before the append doesn't count")
	require.Empty(t, failures(func(f func()) func() {
		timer := time.AfterFunc(5*time.Second, f)
		return func() { timer.Stop() }
	}))
}

type silentSubmitter struct{ *persistence.Memory }

func (silentSubmitter) Submit(context.Context, string, actor.Epoch, []persistence.Event, func(error)) bool {
	return true
}

func TestKitFailsASilentSubmitter(t *testing.T) {
	failures, _ := inVirtualTime(t, func(t testing.TB) {
		persistencetest.Journal(t, func(testing.TB) persistence.Journal { return silentSubmitter{persistence.NewMemory()} })
	})
	require.Contains(t, failures, "Submitter")
}
