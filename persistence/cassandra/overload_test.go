package cassandra_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// bottleneck passes the requests of all connections through one queue, as a slow link does.
type bottleneck struct {
	cost   atomic.Int64 // nanoseconds for which each request occupies the link
	passed atomic.Int64
	queue  chan func()
}

func newBottleneck(t testing.TB) *bottleneck {
	b := &bottleneck{queue: make(chan func(), 1<<16)}
	stop := make(chan struct{})
	t.Cleanup(func() { close(stop) })
	go func() {
		for {
			select {
			case send := <-b.queue:
				time.Sleep(time.Duration(b.cost.Load()))
				b.passed.Add(1)
				send()
			case <-stop:
				return
			}
		}
	}()
	return b
}

func (b *bottleneck) install(c *gocql.ClusterConfig) { c.Dialer = b }

func (b *bottleneck) DialContext(ctx context.Context, kind, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, kind, address)
	if err != nil {
		return nil, err
	}
	return queuedConn{conn, b.queue}, nil
}

type queuedConn struct {
	net.Conn
	queue chan<- func()
}

func (c queuedConn) Write(request []byte) (int, error) {
	request = bytes.Clone(request)
	c.queue <- func() { _, _ = c.Conn.Write(request) } // the driver's reader notices a failure
	return len(request), nil
}

// BenchmarkOverload shows whether more callers lower the throughput of a link that is already
// full. Run it with -benchtime 1x.
func BenchmarkOverload(b *testing.B) {
	for _, cost := range []time.Duration{10 * time.Millisecond, 25 * time.Millisecond} {
		for _, callers := range []int{32, 256} {
			b.Run(fmt.Sprintf("%v/%d", cost, callers), func(b *testing.B) { overload(b, cost, callers) })
		}
	}
}

func overload(b *testing.B, cost time.Duration, callers int) {
	const warmUp, measured = 5 * time.Second, 20 * time.Second
	j, link := newJournal(b), newBottleneck(b)
	require.NoError(b, j.open(cassandra.Config{}).Close()) // creating the tables can exceed the default timeout
	s := j.open(cassandra.Config{Timeout: 10 * time.Second, Cluster: link.install})
	for i := range callers {
		put(b, s, fmt.Sprint("cart/", i), 1, 1)
	}
	link.cost.Store(int64(cost))
	ctx, stop := context.WithCancel(b.Context())
	var stored, failed atomic.Int64
	var running sync.WaitGroup
	for i := range callers {
		running.Go(func() {
			for id, highest := fmt.Sprint("cart/", i), uint64(1); ctx.Err() == nil; {
				err := s.Append(ctx, id, epochOf(1), persistencetest.Events(id, epochOf(1), highest+1, highest+1))
				if err == nil {
					stored.Add(1)
					highest++
				}
				for err != nil && ctx.Err() == nil { // recover, as an entity does
					failed.Add(1)
					highest, err = s.Claim(ctx, id, epochOf(1))
				}
			}
		})
	}
	time.Sleep(warmUp)
	stored.Store(0)
	link.passed.Store(0)
	time.Sleep(measured)
	b.ReportMetric(float64(stored.Load())/measured.Seconds(), "appends/s")
	b.ReportMetric(float64(link.passed.Load())/float64(max(stored.Load(), 1)), "requests/append")
	b.ReportMetric(float64(failed.Load()), "failures")
	stop()
	link.cost.Store(0)
	running.Wait()
}
