package projection_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// silent is a progress store that can be unavailable.
type silent struct {
	projection.Memory
	down atomic.Bool
}

func (s *silent) Claim(ctx context.Context, name string, epoch actor.Epoch) (projection.Progress, error) {
	if s.down.Load() {
		return projection.Progress{}, persistence.ErrUnavailable
	}
	return s.Memory.Claim(ctx, name, epoch)
}

// A projection's lag is the age of the oldest event that it hasn't handled, whatever the cause of the delay.
// While the journal or the progress can't be read, it is the time since they were last readable.
func TestBehindIsTheAgeOfTheOldestUnhandledEventOrOfAnOutage(t *testing.T) {
	type bench struct {
		*shop
		t       *testing.T
		offsets silent
		broken  atomic.Bool
		slow    atomic.Int64 // duration of a handler call
		p       actor.Ref[projection.Command]
	}
	sell := func(b *bench, seq uint64) {
		b.t.Helper()
		name, payload, err := b.sys.Registry().Encode(b.sys.Scope(), nil, Sold{int(seq)})
		require.NoError(b.t, err)
		require.NoError(b.t, b.journal.Append(b.t.Context(), "pen/1", actor.Epoch{}, []persistence.Event{
			{Seq: seq, Name: name, Payload: payload, Time: time.Now()},
		}))
	}
	send := func(b *bench, c actor.Request[projection.Status]) time.Duration {
		b.t.Helper()
		status, err := actor.Ask(b.t.Context(), b.p, c)
		require.NoError(b.t, err)
		return status.Behind
	}
	start := func(b *bench, change func(cfg *projection.Config)) {
		b.p = b.start(b.t, func(cfg *projection.Config) {
			cfg.Target = projection.AtLeastOnce(&b.offsets, func(ctx context.Context, events []projection.Event) error {
				time.Sleep(time.Duration(b.slow.Load()))
				if b.broken.Load() {
					return errors.New("out of ink")
				}
				return b.handle(ctx, events)
			})
			cfg.Retry = actor.Backoff{Min: time.Second, Max: time.Second}
			if change != nil {
				change(cfg)
			}
		})
	}
	// about allows for the pauses of a projection between its tasks.
	about := func(t *testing.T, want, got time.Duration) {
		t.Helper()
		if want == 0 {
			require.Zero(t, got)
		}
		require.InDelta(t, want.Seconds(), got.Seconds(), 0.6)
	}
	const short, long = 3 * time.Second, 10 * time.Second
	for name, f := range map[string]func(b *bench) (want time.Duration){
		"no events": func(b *bench) time.Duration {
			start(b, nil)
			time.Sleep(short)
			return 0
		},
		"old events, all handled": func(b *bench) time.Duration {
			sell(b, 1)
			time.Sleep(short)
			start(b, nil)
			time.Sleep(short)
			return 0
		},
		"stuck at its first event": func(b *bench) time.Duration {
			b.broken.Store(true)
			sell(b, 1)
			time.Sleep(short)
			sell(b, 2)
			start(b, nil)
			time.Sleep(short)
			return 2 * short
		},
		"stuck at a later one": func(b *bench) time.Duration {
			sell(b, 1)
			start(b, nil)
			time.Sleep(long)
			b.broken.Store(true)
			sell(b, 2)
			sell(b, 3)
			time.Sleep(short)
			return short
		},
		"stopped at an event": func(b *bench) time.Duration {
			b.broken.Store(true)
			sell(b, 1)
			start(b, func(cfg *projection.Config) { cfg.StopAfter = 1 })
			time.Sleep(short)
			require.Error(b.t, projection.Stopped(b.sys))
			return short
		},
		"in the first handler, which takes long": func(b *bench) time.Duration {
			b.slow.Store(int64(long))
			sell(b, 1)
			start(b, nil)
			time.Sleep(short)
			return short
		},
		"an event can't be decoded": func(b *bench) time.Duration {
			require.NoError(b.t, b.journal.Append(b.t.Context(), "ink/1", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: "shop.Unknown.v1", Time: time.Now()}}))
			start(b, nil)
			time.Sleep(short)
			return short
		},
		"paused, and nothing has happened since": func(b *bench) time.Duration {
			sell(b, 1)
			start(b, nil)
			waitFor(b.t, b.p, "pen/1", 1)
			require.Zero(b.t, send(b, projection.Pause{}))
			time.Sleep(short)
			return 0
		},
		"paused before an event": func(b *bench) time.Duration {
			start(b, nil)
			require.Zero(b.t, send(b, projection.Pause{}))
			time.Sleep(long)
			sell(b, 1)
			time.Sleep(short)
			sell(b, 2)
			time.Sleep(short)
			return 2 * short
		},
		"paused, and started again": func(b *bench) time.Duration {
			start(b, nil)
			send(b, projection.Pause{})
			require.NoError(b.t, actor.GracefulStop(b.t.Context(), b.p))
			sell(b, 1)
			time.Sleep(short)
			start(b, nil)
			time.Sleep(time.Second)
			return short + time.Second
		},
		"paused, and rewound": func(b *bench) time.Duration {
			sell(b, 1)
			start(b, nil)
			waitFor(b.t, b.p, "pen/1", 1)
			send(b, projection.Pause{})
			time.Sleep(short)
			about(b.t, short, send(b, projection.Rewind{}))
			return short
		},
		"paused while the journal can't be read": func(b *bench) time.Duration {
			journal := &lost{Memory: b.journal}
			journal.down.Store(true)
			start(b, func(cfg *projection.Config) { cfg.Journal = journal })
			time.Sleep(short)
			send(b, projection.Pause{})
			time.Sleep(short)
			about(b.t, 2*short, send(b, projection.GetStatus{}))
			journal.down.Store(false)
			sell(b, 1)
			time.Sleep(short)
			status, err := actor.Ask(b.t.Context(), b.p, projection.GetStatus{})
			require.NoError(b.t, err)
			require.Empty(b.t, status.Trouble)
			return short
		},
		"resumed": func(b *bench) time.Duration {
			start(b, nil)
			send(b, projection.Pause{})
			sell(b, 1)
			time.Sleep(short)
			about(b.t, short, send(b, projection.GetStatus{}))
			send(b, projection.Resume{})
			waitFor(b.t, b.p, "pen/1", 1)
			return 0
		},
		"its progress can't be read": func(b *bench) time.Duration {
			b.offsets.down.Store(true)
			start(b, nil)
			time.Sleep(short)
			return short
		},
		"the journal can't be read": func(b *bench) time.Duration {
			journal := &lost{Memory: b.journal}
			start(b, func(cfg *projection.Config) { cfg.Journal = journal })
			time.Sleep(long)
			require.NoError(b.t, actor.GracefulStop(b.t.Context(), b.p))
			journal.down.Store(true)
			start(b, func(cfg *projection.Config) { cfg.Journal = journal })
			time.Sleep(short)
			return short
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &bench{shop: newShop(t), t: t}
				want := f(b)
				about(t, want, send(b, projection.GetStatus{}))
				about(t, want, projection.Running(b.sys)[0].Status.Behind)
			})
		})
	}
}
