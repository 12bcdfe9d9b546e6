package projection_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

func post(cause error) error { return &url.Error{Op: "Post", URL: "https://hooks.example", Err: cause} }

var errRefused = post(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})

// Viewed is an event that the webhooks ignore.
type Viewed struct{}

// webhooks is a shop whose handler calls an address for each id. The addresses of ids that begin with "dead" fail.
type webhooks struct {
	*shop
	t       *testing.T
	cause   error
	down    bool // guarded by mu, like the following
	calls   int
	onCall  func(id string)
	skipped []string
}

func withWebhooks(t *testing.T, test func(t *testing.T, w *webhooks)) {
	synctest.Test(t, func(t *testing.T) {
		w := &webhooks{shop: newShop(t), t: t, cause: errRefused}
		require.NoError(t, codec.Register[Viewed](w.sys.Registry(), "shop.Viewed.v1"))
		w.fail = func(events []projection.Event) error {
			for _, e := range events {
				w.calls++
				if w.onCall != nil {
					w.onCall(e.PersistenceID)
				}
				if w.down || strings.HasPrefix(e.PersistenceID, "dead") {
					return w.cause
				}
			}
			return nil
		}
		test(t, w)
	})
}

func (w *webhooks) call(ctx context.Context, events []projection.Event) error {
	return w.handle(ctx, slices.DeleteFunc(slices.Clone(events), func(e projection.Event) bool { return e.Value == Viewed{} }))
}

func (w *webhooks) run(change ...func(*projection.Config)) actor.Ref[projection.Command] {
	return w.start(w.t, func(cfg *projection.Config) {
		cfg.Target, cfg.SkipAfter, cfg.Retry = projection.AtLeastOnce(&w.offsets, w.call), 3, actor.Backoff{}
		cfg.OnSkip = func(_ context.Context, s projection.Skipped) error {
			w.with(func() { w.skipped = append(w.skipped, fmt.Sprintf("%s:%d", s.Event.PersistenceID, s.Event.Seq)) })
			return nil
		}
		for _, f := range change {
			f(cfg)
		}
	})
}

func (w *webhooks) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// expect lets five minutes pass, and checks what has been handled and how many events were skipped.
func (w *webhooks) expect(skipped int, handled ...string) {
	w.t.Helper()
	time.Sleep(5 * time.Minute)
	synctest.Wait()
	require.Equal(w.t, append([]string{}, handled...), w.got())
	w.with(func() { require.Len(w.t, w.skipped, skipped) })
}

func TestADeadAddressIsSkippedOnceAnotherIDSucceeds(t *testing.T) {
	for name, cause := range map[string]error{
		"refused":      errRefused,
		"no such host": post(&net.DNSError{IsNotFound: true}),
		"timeout":      post(context.DeadlineExceeded),
		"certificate":  post(&tls.CertificateVerificationError{Err: errors.New("expired")}),
		"hang-up":      post(io.EOF),
		"open breaker": &breaker.OpenError{},
	} {
		t.Run(name, func(t *testing.T) {
			withWebhooks(t, func(t *testing.T, w *webhooks) {
				w.cause = cause
				w.sell(t, "dead/1", 1, 1)
				p := w.run()
				w.expect(0)
				w.sell(t, "pen/1", 1, 2)
				w.expect(1, "pen/1:1", "pen/1:2")
				require.Empty(t, waitFor(t, p, "pen/1", 2).Trouble)
			})
		})
	}
}

func TestManyEventsOfSeveralDeadAddressesAreSkipped(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		for i := range 20 {
			w.sell(t, fmt.Sprint("dead/", i), 1, 1)
		}
		w.sell(t, "dead/0", 2, 300)
		w.sell(t, "pen/1", 1, 1)
		w.sell(t, "dead/1", 2, 2)
		w.sell(t, "pen/1", 2, 2)
		w.run()
		w.expect(320, "pen/1:1", "pen/1:2")
	})
}

func TestAnOutageOfAllAddressesSkipsNothing(t *testing.T) {
	for _, recoversAt := range []string{"pen/1", "ink/1", "pad/1"} {
		t.Run("it ends at a call for "+recoversAt, func(t *testing.T) {
			withWebhooks(t, func(t *testing.T, w *webhooks) {
				w.down = true
				for _, id := range []string{"pen/1", "ink/1", "pad/1"} {
					w.sell(t, id, 1, 2)
				}
				p := w.run(func(cfg *projection.Config) { cfg.SkipAfter = 1 })
				w.expect(0)
				w.with(func() { w.onCall = func(id string) { w.down = w.down && id != recoversAt } })
				time.Sleep(time.Minute)
				require.Zero(t, waitFor(t, p, "pad/1", 2).Skipped)
				got := w.got()
				slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:5], b[:5]) })
				require.Equal(t, []string{"ink/1:1", "ink/1:2", "pad/1:1", "pad/1:2", "pen/1:1", "pen/1:2"}, got)
			})
		})
	}
}

func TestAnIgnoredEventIsNoEvidence(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		w.down = true
		w.sell(t, "pen/1", 1, 1)
		name, payload, err := w.sys.Registry().Encode(w.sys.Scope(), nil, Viewed{})
		require.NoError(t, err)
		require.NoError(t, w.journal.Append(t.Context(), "ink/1", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: name, Payload: payload}}))
		w.run()
		w.expect(0)
		w.with(func() { w.down = false })
		w.expect(0, "pen/1:1")
	})
}

func TestEvidenceDoesNotReachIntoALaterOutage(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		w.sell(t, "dead/1", 1, 1)
		w.sell(t, "pen/1", 1, 1)
		w.run()
		w.expect(1, "pen/1:1")
		w.with(func() { w.down = true })
		w.sell(t, "dead/1", 2, 2)
		w.sell(t, "pen/1", 2, 2)
		w.expect(1, "pen/1:1")
	})
}

func TestARestartWhileProbingLosesNoEvent(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		w.sell(t, "dead/1", 1, 1)
		w.sell(t, "pen/1", 1, 2)
		p := w.run(func(cfg *projection.Config) {
			cfg.OnSkip = func(context.Context, projection.Skipped) error { return errors.New("no room") }
		})
		w.expect(0, "pen/1:1")
		require.NoError(t, actor.GracefulStop(t.Context(), p))
		w.run()
		w.expect(1, "pen/1:1", "pen/1:1", "pen/1:2")
	})
}

// ownTarget stands for a target that takes each event exactly once.
type ownTarget struct {
	projection.Offsets
	w *webhooks
}

func (o ownTarget) Apply(ctx context.Context, name string, epoch actor.Epoch, events []projection.Event, from, to projection.Progress) error {
	if err := o.w.call(ctx, events); err != nil {
		return err
	}
	return o.Save(ctx, name, epoch, from, to)
}

func TestNoEventOvertakes(t *testing.T) {
	for name, change := range map[string]func(*webhooks, *projection.Config){
		"by default":                      func(_ *webhooks, cfg *projection.Config) { cfg.SkipAfter, cfg.OnSkip = 0, nil },
		"with StopAfter":                  func(_ *webhooks, cfg *projection.Config) { cfg.SkipAfter, cfg.StopAfter = 0, 3 },
		"in a target of the program":      func(w *webhooks, cfg *projection.Config) { cfg.Target = ownTarget{&w.offsets, w} },
		"in a target that replaces Apply": func(w *webhooks, cfg *projection.Config) { cfg.Target = ownTarget{cfg.Target, w} },
		"in a marked outage":              func(w *webhooks, _ *projection.Config) { w.cause = projection.Outage(errRefused) },
		"in an outage of the store": func(w *webhooks, _ *projection.Config) {
			w.cause = errors.Join(persistence.ErrUnavailable, errRefused)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withWebhooks(t, func(t *testing.T, w *webhooks) {
				w.sell(t, "dead/1", 1, 1)
				w.sell(t, "pen/1", 1, 1)
				w.run(func(cfg *projection.Config) { change(w, cfg) })
				w.expect(0)
				require.NoError(t, projection.Stopped(w.sys))
			})
		})
	}
}

func TestAPermanentErrorCountsWithoutEvidence(t *testing.T) {
	require.NoError(t, projection.Permanent(nil))
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		w.cause = projection.Permanent(errRefused)
		require.ErrorIs(t, w.cause, syscall.ECONNREFUSED)
		w.sell(t, "dead/1", 1, 1)
		w.run()
		w.expect(1)
		w.with(func() { require.Equal(t, 3, w.calls) })
		w.run(func(cfg *projection.Config) { cfg.Name, cfg.SkipAfter, cfg.StopAfter = "stops", 0, 3 })
		w.expect(1)
		require.ErrorContains(t, projection.Stopped(w.sys), "stopped after 3 tries")
	})
}

func TestAnOutageThatEndsInAPauseKeepsTheJournalsOrder(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		w.down = true
		for _, id := range []string{"pen/1", "ink/1", "pad/1"} {
			w.sell(t, id, 1, 1)
		}
		w.run()
		w.expect(0)
		w.with(func() { w.down = false })
		w.expect(0, "pen/1:1", "ink/1:1", "pad/1:1")
	})
}

func TestAnIDKeepsItsOrderAfterManyIDsWereHandledAhead(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		name, payload, err := w.sys.Registry().Encode(w.sys.Scope(), nil, Viewed{})
		require.NoError(t, err)
		require.NoError(t, w.journal.Append(t.Context(), "ink/1", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: name, Payload: payload}}))
		w.sell(t, "ink/1", 2, 2)
		var failingType string
		for e, err := range w.journal.Events(t.Context(), persistence.Filter{}, persistence.Offset{}) {
			require.NoError(t, err)
			failingType = e.Name
		}
		events, err := projection.ProbeWithoutRoom(t.Context(), w.sys, w.journal, failingType)
		require.NoError(t, err)
		require.Len(t, events, 2)
		require.Equal(t, Viewed{}, events[0].Value)
	})
}

// changingOffsets refuses to save progress that hasn't changed, as a store does that counts the changed rows.
type changingOffsets struct{ projection.Offsets }

func (o changingOffsets) Save(ctx context.Context, name string, epoch actor.Epoch, from, to projection.Progress) error {
	if from == to {
		return persistence.ErrConflict
	}
	return o.Offsets.Save(ctx, name, epoch, from, to)
}

func TestAProbeSavesNoProgress(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		w.sell(t, "dead/1", 1, 1)
		w.sell(t, "pen/1", 1, 1)
		w.run(func(cfg *projection.Config) { cfg.Target = projection.AtLeastOnce(changingOffsets{&w.offsets}, w.call) })
		w.expect(1, "pen/1:1")
	})
}

func TestATargetThatWrapsAtLeastOnceIsProbed(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		w.sell(t, "dead/1", 1, 1)
		w.sell(t, "pen/1", 1, 1)
		w.run(func(cfg *projection.Config) { cfg.Target = struct{ projection.Target }{cfg.Target} })
		w.expect(1, "pen/1:1")
	})
}

// answerOnce answers an HTTP request, and closes the connection.
func answerOnce(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	if _, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
		_, _ = io.WriteString(conn, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
	}
}

func TestAnEventWithoutARequestIsNoEvidenceForAFailedRequest(t *testing.T) {
	withWebhooks(t, func(t *testing.T, w *webhooks) {
		var up atomic.Bool
		client := http.Client{Transport: &http.Transport{DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			if !up.Load() || strings.HasPrefix(address, "dead") {
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			conn, server := net.Pipe()
			go answerOnce(server)
			return conn, nil
		}}}
		notify := func(ctx context.Context, events []projection.Event) error {
			for _, e := range events {
				customer, _, _ := strings.Cut(e.PersistenceID, "/")
				if customer == "unsubscribed" {
					continue
				}
				request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+customer+".example", nil)
				if err != nil {
					return err
				}
				response, err := client.Do(request)
				if err != nil {
					return err
				}
				if err := errors.Join(response.Body.Close(), w.handle(ctx, []projection.Event{e})); err != nil {
					return err
				}
			}
			return nil
		}
		for _, id := range []string{"dead/1", "unsubscribed/1", "pen/1", "unsubscribed/2"} {
			w.sell(t, id, 1, 1)
		}
		w.run(func(cfg *projection.Config) { cfg.Target = projection.AtLeastOnce(&w.offsets, notify) })
		w.expect(0)
		up.Store(true)
		w.expect(1, "pen/1:1")
	})
}
