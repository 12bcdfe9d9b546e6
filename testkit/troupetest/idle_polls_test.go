package troupetest_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// watchedNode is a library that records its notifications and warnings, and counts its messages.
type watchedNode struct {
	*troupetest.Node
	handled atomic.Int64

	mu       sync.Mutex
	times    map[string]time.Time
	warnings bytes.Buffer
}

func (n *watchedNode) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("step=approval")) { // the saga reports its timeout
		return len(line), nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.warnings.Write(line)
}

func (n *watchedNode) notify(what string, at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.times[what] = at
}

func (n *watchedNode) timeOf(what string) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.times[what]
}

// startWatched starts a library. The test fails for each warning.
func startWatched(t *testing.T, placement sharding.Config[command]) *watchedNode {
	n := &watchedNode{times: map[string]time.Time{}}
	t.Cleanup(func() { require.Empty(t, n.warnings.String()) })
	cfg := troupetest.Config{SkipIdlePolls: true}
	cfg.Settings.System.Logger = slog.New(slog.NewTextHandler(n, &slog.HandlerOptions{Level: slog.LevelWarn}))
	cfg.Settings.System = access.Observe(cfg.Settings.System, &access.Observer{Activity: func(a access.Activity) {
		if a.Kind == handle.ActivityHandled {
			n.handled.Add(1)
		}
	}})
	n.Node = troupetest.Start(t, setupOf(n.notify, placement), cfg)
	return n
}

// maxMessages is about 15 minutes of an awake node's polls.
const maxMessages = 120_000

func TestIdleDaysAreCheapAndRemindersExact(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	synctest.Test(t, func(t *testing.T) {
		n := startWatched(t, sharding.Config[command]{})
		require.Equal(t, http.StatusOK, n.Request("POST", "/reviews/book-7", "").Status)
		begun := time.Now()
		for time.Since(begun) <= reviewTimeout {
			time.Sleep(10 * time.Minute)
			require.Less(t, n.handled.Load(), int64(maxMessages), "after %v: does a new poll lack the method MarkIdlePoll?", time.Since(begun))
		}
		require.WithinDuration(t, begun.Add(24*time.Hour+5*time.Second), n.timeOf("overdue"), time.Second)
		require.WithinDuration(t, begun.Add(reviewTimeout), n.timeOf("compensated"), time.Second)
	})
}

func TestADozingNodeWorksAtOnce(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	synctest.Test(t, func(t *testing.T) {
		n := startWatched(t, sharding.Config[command]{LeaseFailover: true})
		time.Sleep(30 * time.Minute)
		require.NoError(t, n.Cluster().Ready())
		asked := time.Now()
		require.Equal(t, http.StatusOK, n.Request("POST", "/books/book-7", "").Status)
		require.Less(t, time.Since(asked), 100*time.Millisecond)

		time.Sleep(30 * time.Minute)
		require.WithinDuration(t, asked.Add(5*time.Second), n.timeOf("overdue"), time.Second)
		require.Less(t, n.handled.Load(), int64(maxMessages))
		stopped := time.Now()
		n.Restart()
		require.Less(t, time.Since(stopped), 10*time.Second)
	})
}

func TestTheTimersOfAProgramStayExactOnADozingNode(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	synctest.Test(t, func(t *testing.T) {
		n := startWatched(t, sharding.Config[command]{})
		type tick struct{}
		begun := time.Now()
		pid, err := n.System().Spawn("alarm", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				switch ctx.Message().(type) {
				case string:
					ctx.Every(5*time.Hour, tick{})
				case tick:
					n.notify("tick", ctx.Now())
				}
			})
		})
		require.NoError(t, err)
		pid.Tell("begin")
		time.Sleep(11 * time.Hour)
		require.WithinDuration(t, begun.Add(10*time.Hour), n.timeOf("tick"), 0)
	})
}
