package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/remote/transport"
)

const (
	// survivorsCheckEvery is the interval at which a downed node looks at its attempts to connect.
	survivorsCheckEvery = 50 * time.Millisecond
	// redialAfter is the minimum interval between two attempts to connect to a survivor.
	redialAfter = time.Second
	// answerWithin is how long an attempt waits for the survivor's answer. The connection may be dead.
	answerWithin = 10 * time.Second
	// exitAfterAnswer is how long a node still waits after a survivor has answered. The survivors'
	// probes of its address may date from the partition, and TCP repeats them only every one or two
	// seconds. A process that started sooner could form a cluster before it is invited.
	exitAfterAnswer = 3 * time.Second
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
// process would form a second cluster. It returns shortly after a survivor has answered, when all have
// refused a connection, or when ctx is done. The actor system has stopped by then, so it uses the
// transport.
func (c *Cluster) awaitSurvivors(ctx context.Context) {
	last := concurrent.Load(&c.last)
	if last == nil || len(last.survivors) == 0 || ctx.Err() != nil {
		return
	}
	lifelines, err := ended.Lifelines(c.sys)
	if err != nil {
		return // remoting has never started, so the node was no member
	}
	network := c.cfg.Remote.Transport
	if network == nil {
		network = &transport.TCP{}
	}
	survivors := make([]*survivor, len(last.survivors))
	for i, addr := range last.survivors {
		survivors[i] = &survivor{addr: addr, request: lifelines.Knock(addr)}
		defer survivors[i].stop()
	}
	for warnAt := c.sys.Clock().Now().Add(redialAfter); ; {
		now, exited := c.sys.Clock().Now(), 0
		for _, s := range survivors {
			switch s.advance(now, network) {
			case knockAnswered:
				_ = await.Sleep(ctx, c.sys, exitAfterAnswer) // ctx may end the wait, as in the loop
				return
			case knockRefused:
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

// survivor is a former member that a downed node tries to reach.
type survivor struct {
	addr      string
	request   []byte // what each attempt sends
	latest    *knock // nil before the first attempt
	startedAt time.Time
}

// advance starts another attempt if one is due, and returns the state of the latest one.
func (s *survivor) advance(now time.Time, network transport.Transport) knockState {
	if s.latest != nil {
		state, age := s.latest.outcome(), now.Sub(s.startedAt)
		if state == knockAnswered || state == knockRefused || age < redialAfter || state == knockPending && age < answerWithin {
			return state
		}
		s.stop()
	}
	s.latest, s.startedAt = &knock{request: s.request}, now
	s.latest.cancel = network.Dial(s.addr, s.latest.dialed)
	return knockPending
}

// stop aborts the attempt in progress, if there is one.
func (s *survivor) stop() {
	if s.latest != nil {
		s.latest.cancel()
		s.latest.end(knockFailed)
	}
}

// knockState is the outcome of a [knock].
type knockState uint8

const (
	knockPending knockState = iota
	knockFailed             // the attempt has ended without a definite outcome
	knockAnswered
	// knockRefused is final. The survivor has exited, and a later process at its address may be on this
	// side of the partition, waiting for a seed.
	knockRefused
)

// knock is one attempt to get an answer from a survivor, and the handler of its connection. A
// connection alone proves nothing: the operating system accepts it for a paused process, and a proxy
// accepts it before it has reached the other side. Neither would invite the restarted seed.
type knock struct {
	request []byte // becomes nil when it has been passed to the transport
	cancel  func() // aborts the dial

	mu    sync.Mutex
	state knockState
	conn  transport.Conn // nil until the dial has succeeded
}

func (k *knock) outcome() knockState {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.state
}

// end records the outcome, unless there is one already, and closes the connection.
func (k *knock) end(outcome knockState) {
	k.mu.Lock()
	if k.state == knockPending {
		k.state = outcome
	}
	conn := k.conn
	k.conn = nil
	k.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
}

func (k *knock) dialed(conn transport.Conn, err error) {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, winsockRefused):
		k.end(knockRefused)
		return
	case err != nil:
		k.end(knockFailed)
		return
	}
	k.mu.Lock()
	k.conn = conn
	hasEnded := k.state != knockPending
	k.mu.Unlock()
	conn.Start(k)
	if hasEnded {
		k.end(knockFailed)
		return
	}
	conn.Flush()
}

func (k *knock) Outgoing() (out [][]byte) {
	if k.request != nil {
		out, k.request = [][]byte{k.request}, nil
	}
	return out
}

func (k *knock) Data([]byte)  { k.end(knockAnswered) }
func (k *knock) Closed(error) { k.end(knockFailed) }
