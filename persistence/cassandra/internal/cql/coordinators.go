package cql

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// probeEvery is the interval between the probes of a server that has failed, and also the timeout
// of each probe.
const probeEvery = time.Second

// coordinators chooses the server that executes a statement, which Cassandra calls the coordinator.
// It prefers the replicas of the statement's partition, and offers a server that has failed only
// after all others. The driver alone would need minutes to give up on a frozen server, and never
// gives up on a server that is cut off from its peers.
type coordinators struct {
	gocql.HostSelectionPolicy
	// roundRobin is the round-robin policy that is used while any server is being avoided. The embedded
	// token-aware policy keeps its list of servers up to date.
	roundRobin gocql.HostSelectionPolicy
	probe      func(ctx context.Context, hostID string) error

	avoided sync.Map // set of the host ids of failed servers, which are tried last
	count   atomic.Int32

	// mu ensures that no health check of a failed server starts after close has been called.
	mu      sync.Mutex
	ctx     context.Context
	stop    context.CancelFunc
	probing sync.WaitGroup
}

func newCoordinators(probe func(ctx context.Context, hostID string) error) *coordinators {
	roundRobin := gocql.RoundRobinHostPolicy()
	c := &coordinators{HostSelectionPolicy: gocql.TokenAwareHostPolicy(roundRobin), roundRobin: roundRobin, probe: probe}
	c.ctx, c.stop = context.WithCancel(context.Background())
	return c
}

// Pick implements gocql.HostSelectionPolicy.
func (c *coordinators) Pick(st gocql.ExecutableStatement) gocql.NextHost {
	if c.count.Load() == 0 {
		return c.HostSelectionPolicy.Pick(st)
	}
	// Bypass token-aware routing. To find the replicas for a new statement, the driver queries an
	// arbitrary server, which may be the unresponsive one.
	next := c.roundRobin.Pick(st)
	var preferred, avoided []gocql.SelectedHost
	for host := next(); host != nil; host = next() {
		if _, avoid := c.avoided.Load(host.Info().HostID()); avoid {
			avoided = append(avoided, host)
		} else {
			preferred = append(preferred, host)
		}
	}
	rand.Shuffle(len(avoided), func(i, j int) { avoided[i], avoided[j] = avoided[j], avoided[i] }) // all servers may have failed
	rest := append(preferred, avoided...)
	return func() (host gocql.SelectedHost) {
		if len(rest) > 0 {
			host, rest = rest[0], rest[1:]
		}
		return host
	}
}

// avoid makes host the last choice for statements until it answers a probe, or the driver no longer
// has a connection to it. A nil host is ignored.
func (c *coordinators) avoid(host *gocql.HostInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if host == nil || c.ctx.Err() != nil {
		return
	}
	id := host.HostID()
	if _, known := c.avoided.LoadOrStore(id, true); known {
		return
	}
	c.count.Add(1)
	c.probing.Go(func() {
		for sleep(c.ctx, probeEvery) && !c.recovered(id) {
		}
		c.avoided.Delete(id)
		c.count.Add(-1)
	})
}

func (c *coordinators) recovered(hostID string) bool {
	ctx, cancel := context.WithTimeout(c.ctx, probeEvery)
	defer cancel()
	err := c.probe(ctx, hostID)
	return err == nil || errors.Is(err, gocql.ErrNoConnections)
}

func (c *coordinators) close() {
	c.mu.Lock()
	c.stop()
	c.mu.Unlock()
	c.probing.Wait()
}
