package actor_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// tenantLoad is the asks of one tenant. Only the asks after the onset of the overload are counted.
type tenantLoad struct {
	name           string
	every          time.Duration
	sent, answered atomic.Int64
}

const (
	tenantOnset = 10 * time.Second
	tenantRun   = 22 * time.Second
)

func (l *tenantLoad) run(w callWorld, receivers []actor.PID) {
	ctx := withMetadata(w.T, w.Context(), "tenant", l.name)
	var asks sync.WaitGroup
	for i := range int(tenantRun / l.every) {
		counts := time.Duration(i)*l.every >= tenantOnset
		asks.Go(func() {
			_, err := actor.AskAs[string](actor.WithAskTimeout(ctx, 2*time.Second), receivers[i%len(receivers)], "request")
			if counts {
				l.sent.Add(1)
			}
			if counts && err == nil {
				l.answered.Add(1)
			}
		})
		time.Sleep(l.every)
	}
	asks.Wait()
}

// startBottleneck returns actors that together answer a hundred asks a second.
func startBottleneck(w callWorld, inPool bool) (receivers []actor.PID) {
	if !inPool {
		return []actor.PID{w.spawn(func(ctx *actor.Context) {
			time.Sleep(10 * time.Millisecond)
			ctx.Reply("answer")
		}, actor.ShedAsks(true))}
	}
	pool := make(chan struct{}, 2)
	query := func(context.Context) (string, error) {
		pool <- struct{}{}
		time.Sleep(20 * time.Millisecond)
		return fmt.Sprint(<-pool), nil
	}
	for range 10 {
		receivers = append(receivers, w.spawn(func(ctx *actor.Context) {
			actor.Go(ctx, query, func(answer string, _ error) { ctx.Reply(answer) })
		}, actor.ShedAsks(true)))
	}
	return receivers
}

func TestATenantWithinItsShareKeepsItsAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		key    string
		inPool bool
	}{"a mailbox": {key: "tenant"}, "a pool": {key: "tenant", inPool: true}, "a pool without the setting": {inPool: true}} {
		t.Run(name, func(t *testing.T) {
			inCallWorld(t, actor.Config{TenantKey: c.key}, func(w callWorld) {
				receivers := startBottleneck(w, c.inPool)
				heavy, second := &tenantLoad{name: "heavy", every: 4100 * time.Microsecond}, &tenantLoad{name: "second", every: 8300 * time.Microsecond}
				light := &tenantLoad{name: "light", every: 47 * time.Millisecond}
				var loads sync.WaitGroup
				for _, l := range []*tenantLoad{heavy, second, light} {
					loads.Go(func() { l.run(w, receivers) })
				}
				loads.Wait()
				synctest.Wait()
				share := float64(light.answered.Load()) / float64(light.sent.Load())
				total := heavy.answered.Load() + second.answered.Load() + light.answered.Load()
				t.Logf("the light tenant keeps %.3f; answers: %d, %d, %d", share, heavy.answered.Load(), second.answered.Load(), light.answered.Load())
				require.Equal(t, c.key != "", share >= 0.99, share)
				require.Greater(t, total, int64(0.9*100*(tenantRun-tenantOnset).Seconds()))
			})
		})
	}
}

func TestAnInvalidTenantKeyIsRefused(t *testing.T) {
	require.ErrorContains(t, actor.Config{TenantKey: "my tenant"}.Validate(), "TenantKey")
}
