package cluster

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/remote/transport"
)

const (
	// survivorsCheckEvery is the interval at which a downed node looks at its attempts to connect.
	survivorsCheckEvery = 50 * time.Millisecond
	// redialAfter is the minimum interval between two attempts to connect to a survivor.
	redialAfter = time.Second
	// survivorsWarnEvery is the interval between the warnings of a node that waits for survivors.
	survivorsWarnEvery = time.Minute
	// winsockRefused is WSAECONNREFUSED, which doesn't match syscall.ECONNREFUSED on Windows. No other
	// system uses this number.
	winsockRefused = syscall.Errno(10061)
)

// survivorsToAwait returns the addresses of the members that may continue the cluster after this
// node's membership has ended for reason, if a restart of this node could form a second cluster
// beside them. Otherwise it returns nil.
func (d *downer) survivorsToAwait(reason membership.Reason, roll *rollKeeper) (addrs []string) {
	seeds, discovers := d.core.Config().Seeds, d.c.cfg.Discovery == DiscoveryDatabase
	// A member without seeds has formed its cluster because the program told it to join itself.
	mayForm := discovers || len(seeds) == 0 || seeds[0] == d.c.self.Addr
	_, downsAll := d.c.cfg.downing().(downing.All)
	// The addresses that bootstrap finds may never return, and it has its own rules for forming.
	if reason != membership.Downed && reason != membership.Evicted || !mayForm || downsAll || d.c.cfg.Bootstrap != nil {
		return nil
	}
	// The members on the losing side are about to stop too, even if they aren't Down yet.
	candidates := d.otherSide
	if len(candidates) == 0 {
		candidates = d.core.View().Members()
	}
	for _, m := range candidates {
		switch {
		case m.Node == d.c.self || m.Status == membership.Down:
		case !discovers && slices.Contains(seeds, m.Addr), roll != nil && roll.core.HasSeenOnRoll(m.Node):
			return nil // a silent seed, or an answer through the database, keeps the next process from forming
		default:
			addrs = append(addrs, m.Addr)
		}
	}
	return addrs
}

// awaitSurvivors delays the restart of a downed node until its partition has ended, because the next
// process would form a second cluster. It returns when a survivor accepts a connection, when all have
// refused one, or when ctx is done. The actor system has stopped by then, so it uses the transport.
func (c *Cluster) awaitSurvivors(ctx context.Context) {
	last := concurrent.Load(&c.last)
	if last == nil || len(last.survivors) == 0 || ctx.Err() != nil {
		return
	}
	network := c.cfg.Remote.Transport
	if network == nil {
		network = &transport.TCP{}
	}
	survivors := make([]*survivor, len(last.survivors))
	for i, addr := range last.survivors {
		survivors[i] = &survivor{addr: addr, cancel: func() {}}
		defer func() { survivors[i].cancel() }()
	}
	for warnAt := c.sys.Clock().Now().Add(redialAfter); ; {
		now, exited := c.sys.Clock().Now(), 0
		for _, s := range survivors {
			switch s.advance(now, network) {
			case dialAccepted:
				return
			case dialRefused:
				exited++
			}
		}
		if exited == len(survivors) || await.Sleep(ctx, c.sys, survivorsCheckEvery) != nil {
			return
		}
		if !now.Before(warnAt) {
			warnAt = now.Add(survivorsWarnEvery)
			c.sys.Log().Warn().Strs("members", last.survivors).Msg("the node has stopped its work, but doesn't exit until it reaches one of these members, " +
				"because a restart would form a second cluster beside them; if they are gone for good, restart it yourself")
		}
	}
}

// dialState is the outcome of the latest attempt to connect to a survivor.
type dialState uint32

const (
	dialFailed dialState = iota // the attempt has had no definite outcome, or none has been made yet
	dialPending
	dialAccepted
	// dialRefused is final. The survivor has exited, and a later process at its address may be on this
	// side of the partition, waiting for a seed.
	dialRefused
)

// survivor is a former member that a downed node tries to reach.
type survivor struct {
	addr   string
	state  atomic.Uint32 // a dialState, which the transport's callback sets
	dialAt time.Time     // the earliest time for the next attempt
	cancel func()        // aborts the attempt in progress
}

// advance starts another attempt to connect if one is due, and returns the state before that.
func (s *survivor) advance(now time.Time, network transport.Transport) dialState {
	state := dialState(s.state.Load())
	if state != dialFailed || now.Before(s.dialAt) {
		return state
	}
	s.state.Store(uint32(dialPending))
	s.dialAt = now.Add(redialAfter)
	s.cancel = network.Dial(s.addr, func(conn transport.Conn, err error) {
		outcome := dialFailed
		if err == nil {
			outcome = dialAccepted
			conn.Start(unusedConn{})
			conn.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, winsockRefused) {
			outcome = dialRefused
		}
		s.state.Store(uint32(outcome))
	})
	return state
}

// unusedConn is the handler of a connection that is closed at once.
type unusedConn struct{}

func (unusedConn) Outgoing() [][]byte { return nil }
func (unusedConn) Data([]byte)        {}
func (unusedConn) Closed(error)       {}
