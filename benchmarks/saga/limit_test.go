package saga_test

import (
	"context"
	"flag"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/nodes"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/saga"
)

var window = flag.Duration("window", time.Minute, "how long BenchmarkLimitUse measures")

const (
	permits = 50
	tenants = 10
)

// BenchmarkLimitUse reports the share of its permits that a limit keeps in running steps while sagas
// wait. It measures for the time -window, and ignores b.N.
func BenchmarkLimitUse(b *testing.B) {
	for _, step := range []time.Duration{5 * time.Second, time.Second} {
		b.Run(fmt.Sprint("step=", step), func(b *testing.B) {
			defer load.WatchBenchmark(b)()
			b.ReportMetric(100*limitUse(b, step), "%used")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func limitUse(b *testing.B, step time.Duration) float64 {
	var meter busyMeter
	var limit *saga.Limit
	var sagas *saga.Sagas[order]
	backlogStored := make(chan struct{})
	call := func(ctx context.Context, _ saga.Call, o *order) error {
		select {
		case <-backlogStored:
		case <-ctx.Done():
			return ctx.Err()
		}
		meter.add(1)
		defer meter.add(-1)
		time.Sleep(step)
		o.Steps++
		return nil
	}
	nodes.Start(b, 3, func(n *troupe.Node) (err error) {
		if limit, err = troupe.Limit(n, "provider", saga.LimitConfig{Total: permits}); err != nil {
			return err
		}
		tenant := func(o order) string { return strconv.Itoa(o.Price % tenants) }
		sagas, err = troupe.Saga(n, "job", []saga.Step[order]{{Name: "call", Do: call, Timeout: time.Hour, Limit: limit, LimitKey: tenant}})
		return err
	})
	waiting := func() int {
		status, _ := limit.Status(b.Context()) // zero after an error
		return status.Waiting
	}

	// The backlog outlasts the measurement even if no permit is ever idle.
	warmUp := 3 * step
	count := permits * int((warmUp+*window)/step+3)
	_, err := compare.Each(count, 64, func(i int) error { return sagas.Begin(b.Context(), strconv.Itoa(i), order{Price: i}) })
	require.NoError(b, err)
	require.Eventually(b, func() bool { return waiting() == count-permits }, 5*time.Minute, 100*time.Millisecond)
	time.Sleep(time.Second) // the waiting sagas leave memory
	close(backlogStored)
	time.Sleep(warmUp)
	began, before := meter.add(0)
	time.Sleep(*window)
	ended, after := meter.add(0)
	require.Positive(b, waiting(), "the backlog has run out")
	return float64(after-before) / float64(permits*ended.Sub(began))
}

// busyMeter adds up the time for which steps have run.
type busyMeter struct {
	mu      sync.Mutex
	running int
	at      time.Time
	busy    time.Duration // the sum until the time at
}

// add changes the number of running steps, and returns the current time and sum.
func (m *busyMeter) add(change int) (time.Time, time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if m.running > 0 {
		m.busy += time.Duration(m.running) * now.Sub(m.at)
	}
	m.running, m.at = m.running+change, now
	return now, m.busy
}

// BenchmarkGrant measures what a permit costs the limit's entity: storing the request, the grant
// and the release, and its share of the snapshots. The benchmark takes the place of the sagas and
// their couriers. With 100,000 waiting, a snapshot is saved every 33,000 grants, so b.N should be a
// multiple of that.
func BenchmarkGrant(b *testing.B) {
	for _, store := range []string{"memory", "postgres"} {
		for _, waiting := range []int{1000, 100_000} {
			b.Run(fmt.Sprintf("%s/waiting=%d", store, waiting), func(b *testing.B) {
				defer load.WatchBenchmark(b)()
				d := startPermitDesk(b, store)
				for range (permits + waiting) / permits {
					d.request()
					d.settle()
				}
				d.snapshots.Store(0)
				for grants := 1; b.Loop(); grants++ {
					if grants%permits == 0 {
						d.release()
						d.request()
						d.settle()
					}
				}
				// Each grant has three events. The latest snapshot may not have been saved yet.
				if 3*b.N > 2*(permits+waiting) {
					require.Positive(b, d.snapshots.Load(), "the limit saves no snapshots")
				}
				b.ReportMetric(float64(d.snapshots.Load()), "snapshots")
			})
		}
	}
}

// permitDesk sends a limit's entity the messages that sagas would send. It adds tickets to the keys
// in turn, so the limit grants them in the order of their numbers.
type permitDesk struct {
	persistence.SnapshotStore
	b                   *testing.B
	limit               *permit.Limit
	entity              actor.Ref[permit.Command]
	requested, released int
	snapshots           atomic.Int64
}

func startPermitDesk(b *testing.B, storeName string) *permitDesk {
	var store persistence.Store = persistence.NewMemory()
	if storeName == "postgres" {
		database, err := postgres.Open(b.Context(), nodes.Postgres(b), postgres.Config{})
		require.NoError(b, err)
		b.Cleanup(func() { require.NoError(b, database.Close()) })
		store = database
	}
	sys, err := system.New(actor.Config{}, zerolog.WarnLevel)
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, sys.Stop(context.Background())) })
	kind, anyID := permit.TypeOf("provider"), func(string) error { return nil }
	require.NoError(b, outbox.Declare(sys, kind, &outbox.Declaration{
		Self:      outbox.Receiver{Commands: reflect.TypeFor[permit.Command](), CheckID: anyID},
		Receivers: map[string]outbox.Receiver{ticket(0).Type: {Commands: reflect.TypeFor[permit.Grant](), CheckID: anyID}},
		Allow:     func() error { return nil },
	}))
	d := &permitDesk{SnapshotStore: store, b: b}
	cfg := persistence.Config[*permit.Queue]{ID: kind + "/" + permit.EntityID, Journal: store, Snapshots: d, SnapshotEvery: math.MaxInt32}
	d.limit, err = permit.Start(sys, "provider", permit.Rules{Total: permits}, func(l *permit.Limit) (_ actor.Ref[permit.Command], err error) {
		d.entity, err = actor.SpawnTyped(sys, "limit", func() actor.Receiver[permit.Command] { return persistence.New(l.NewBehaviour(), cfg) })
		return d.entity, err
	})
	require.NoError(b, err)
	return d
}

// SaveSnapshot counts the snapshots that were saved.
func (d *permitDesk) SaveSnapshot(ctx context.Context, s persistence.Snapshot) error {
	err := d.SnapshotStore.SaveSnapshot(ctx, s)
	if err == nil {
		d.snapshots.Add(1)
	}
	return err
}

func ticket(number int) permit.Ticket {
	return permit.Ticket{Type: "saga-job", ID: "order-" + strconv.Itoa(number), Number: 2}
}

// request adds as many tickets as there are permits.
func (d *permitDesk) request() {
	for range permits {
		d.entity.Tell(permit.Request{Ticket: ticket(d.requested), Key: strconv.Itoa(d.requested % tenants)})
		d.requested++
	}
}

// release returns all permits.
func (d *permitDesk) release() {
	for range permits {
		d.entity.Tell(permit.Release{Ticket: ticket(d.released)})
		d.released++
	}
}

// settle waits until the limit has handled all messages, and has granted all permits.
func (d *permitDesk) settle() {
	ctx, cancel := context.WithTimeout(d.b.Context(), time.Minute)
	defer cancel()
	for {
		status, err := d.limit.Status(ctx)
		require.NoError(d.b, err)
		if status.InUse == permits && status.Waiting == d.requested-d.released-permits {
			return
		}
	}
}
