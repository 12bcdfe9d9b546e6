// These benchmarks measure durable messages beside plain stored commands, on a PostgreSQL server of their own, which commits durably.
package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/nodes"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/persistence"
)

// load notices other programs that disturb the benchmarks.
var load = compare.NewLoadMeter()

func TestMain(m *testing.M) { load.RunTests(m) }

type (
	// add stores an event, and sends Messages commands to the receiver To.
	add struct {
		actor.Returns[struct{}]
		To       string
		Messages int
	}
	added struct{ By int }
)

const (
	entities = 1000
	callers  = 256
	stuck    = "stuck"
)

// service has the types "plain", without an outbox, "sender" and "receiver". All its nodes run in this process, each with its own store.
type service struct {
	b              *testing.B
	nodes          []*troupe.Node
	plain, senders *troupe.Entities[add]

	began      time.Time
	sentAt     atomic.Int64 // time of a sender's last commit, relative to began
	receivedAt atomic.Int64
	received   atomic.Int64
	progress   chan struct{}
}

type counter struct {
	persistence.Effects[int, added]
	id        string
	receivers persistence.Outbox[add]
	stored    func(*actor.Context, int)
}

func (counter) Evolve(sum int, e added) int { return sum + e.By }

func (c counter) Decide(_ int, command add) persistence.Effect[int, added] {
	if c.id == stuck {
		return c.Stash()
	}
	effect := c.Persist(added{1}).Then(c.stored)
	if command.Messages > 0 {
		effect = effect.Send(slices.Repeat([]persistence.Message{c.receivers.To(command.To, add{})}, command.Messages)...)
	}
	return persistence.Reply(effect, command, struct{}{})
}

func (s *service) setup(n *troupe.Node) error {
	var errs [5]error
	errs[0] = n.Register(troupe.Named[add]("bench.Add.v1"), troupe.Named[added]("bench.Added.v1"))
	var receivers persistence.Outbox[add]
	receivers, errs[1] = troupe.Outbox[add](n, "sender", "receiver")
	start := func(name string, stored func(*actor.Context, int)) (*troupe.Entities[add], error) {
		return troupe.EventSourcedFunc(n, name, func(e *troupe.Entity) counter { return counter{id: e.ID(), receivers: receivers, stored: stored} })
	}
	s.plain, errs[2] = start("plain", nil)
	s.senders, errs[3] = start("sender", func(*actor.Context, int) { s.sentAt.Store(int64(time.Since(s.began))) })
	_, errs[4] = start("receiver", func(*actor.Context, int) {
		s.receivedAt.Store(int64(time.Since(s.began)))
		s.received.Add(1)
		select {
		case s.progress <- struct{}{}:
		default:
		}
	})
	return errors.Join(errs[:]...)
}

func startService(b *testing.B, count int) *service {
	s := &service{b: b, began: time.Now(), progress: make(chan struct{}, 1)}
	s.nodes = nodes.Start(b, count, s.setup)
	s.plainRate(entities) // all entities are running
	s.sendingRate(entities)
	return s
}

func (s *service) ask(to *troupe.Entities[add], i int, command add) error {
	ctx, cancel := context.WithTimeout(s.b.Context(), time.Minute)
	defer cancel()
	_, err := actor.Ask(ctx, to.Ref(strconv.Itoa(i%entities)), command)
	return err
}

func (s *service) awaitReceived(count int64) {
	for limit := time.After(5 * time.Minute); s.received.Load() < count; {
		select {
		case <-s.progress:
		case <-limit:
			s.b.Fatalf("%d of %d messages are received", s.received.Load(), count)
		}
	}
}

func message(i int) add { return add{To: strconv.Itoa(i * 7 % entities), Messages: 1} }

func (s *service) plainRate(n int) float64 {
	took, err := compare.Each(n, callers, func(i int) error { return s.ask(s.plain, i, add{}) })
	require.NoError(s.b, err)
	return float64(n) / took.Seconds()
}

// sendingRate measures up to the time at which the last message is stored by its receiver.
func (s *service) sendingRate(n int) float64 {
	began, want := time.Now(), s.received.Load()+int64(n)
	_, err := compare.Each(n, callers, func(i int) error { return s.ask(s.senders, i, message(i)) })
	require.NoError(s.b, err)
	s.awaitReceived(want)
	return float64(n) / time.Since(began).Seconds()
}

// delays returns the medians of a plain command, and of the time from a sender's commit to its receiver's, in milliseconds. Both
// alternate, at 20 a second each. between runs after each pair.
func (s *service) delays(n int, between func()) (command, delivery float64) {
	var commands, deliveries []float64
	pace := time.NewTicker(25 * time.Millisecond)
	defer pace.Stop()
	for i := range n {
		<-pace.C
		began, want := time.Now(), s.received.Load()+1
		require.NoError(s.b, s.ask(s.plain, i, add{}))
		commands = append(commands, float64(time.Since(began))/1e6)
		<-pace.C
		require.NoError(s.b, s.ask(s.senders, i, message(i)))
		s.awaitReceived(want)
		deliveries = append(deliveries, float64(s.receivedAt.Load()-s.sentAt.Load())/1e6)
		between()
	}
	return median(commands), median(deliveries)
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// BenchmarkDelay takes b.N samples. With several nodes, the courier mostly learns of a commit from PostgreSQL.
func BenchmarkDelay(b *testing.B) {
	for _, count := range []int{1, 3} {
		b.Run(fmt.Sprint("nodes=", count), func(b *testing.B) {
			defer load.WatchBenchmark(b)()
			command, delivery := startService(b, count).delays(b.N, func() {})
			b.ReportMetric(command, "command-ms")
			b.ReportMetric(delivery, "delivery-ms")
			b.ReportMetric(delivery/command, "ratio")
		})
	}
}

// BenchmarkThroughput reports the medians of five alternating samples of b.N commands.
func BenchmarkThroughput(b *testing.B) {
	defer load.WatchBenchmark(b)()
	s := startService(b, 1)
	var plain, sending, ratios []float64
	for i := range 5 {
		plain, sending = append(plain, s.plainRate(b.N)), append(sending, s.sendingRate(b.N))
		ratios = append(ratios, sending[i]/plain[i])
	}
	b.ReportMetric(median(plain), "plain/s")
	b.ReportMetric(median(sending), "delivered/s")
	b.ReportMetric(median(ratios), "ratio")
}

// BenchmarkBacklog parks b.N messages for one receiver. It reports the live heap after a tenth and after all, and the delay of other
// messages before, and while the backlog still grows.
func BenchmarkBacklog(b *testing.B) {
	const perCommand, samples = 100, 200
	defer load.WatchBenchmark(b)()
	s := startService(b, 1)
	total := 0
	grow := func(messages int) {
		_, err := compare.Each(messages/perCommand, 8, func(i int) error { return s.ask(s.senders, i, add{To: stuck, Messages: perCommand}) })
		require.NoError(b, err)
		total += messages / perCommand * perCommand
		require.Eventually(b, func() bool {
			status, err := courier.Outboxes(s.nodes[0].System())[1].Status(b.Context())
			return err == nil && (total == 0 || len(status.Stuck) == 1 && status.Stuck[0].Parked == uint64(total))
		}, 10*time.Minute, 100*time.Millisecond)
	}
	_, before := s.delays(min(samples, b.N), func() {})
	grow(b.N / 10)
	b.ReportMetric(liveMB(), "tenth-MB")
	grow(b.N - total)
	b.ReportMetric(liveMB(), "all-MB")
	_, after := s.delays(min(samples, b.N), func() { require.NoError(b, s.ask(s.senders, 0, add{To: stuck, Messages: 1})) })
	b.ReportMetric(before, "before-ms")
	b.ReportMetric(after, "after-ms")
}

func liveMB() float64 { return float64(compare.MemoryAfterGC(2).Live) / 1e6 }
