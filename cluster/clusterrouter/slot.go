package clusterrouter

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/remote"
)

// minRetry and maxRetry are the bounds of the backoff before a routee is started again. The backoff
// is reset once a routee has run for maxRetry.
const minRetry, maxRetry = time.Second, 30 * time.Second

// maxFlush is how long a pool waits for a removed routee to handle the messages in its mailbox,
// before it has the routee stopped.
const maxFlush = 30 * time.Second

// slot is the actor that keeps one routee of a pool running on a given node. It is the routee's
// owner: when the slot stops for any reason, that node stops the routee, after the messages that
// are already in its mailbox.
type slot struct {
	cfg  PoolConfig
	node membership.Node

	failures int
	since    time.Time // when the routee was started
	routee   actor.PID // the slot's routee; zero while none is running
	warned   bool      // set after warning of a failed start, until a start succeeds
	// flush awaits the reply to an actor.Identify that is sent to the routee when it is removed
	// from the pool. The reply shows that the routee's earlier messages have been handled. flush is
	// nil before the removal.
	flush *actor.Promise
}

type (
	startDue struct{}
	retire   struct{}
)

func (s *slot) PreStart(ctx *actor.Context) error {
	s.start(ctx)
	return nil
}

func (s *slot) Receive(ctx *actor.Context) {
	switch ctx.Message().(type) {
	case startDue:
		s.start(ctx)
	case retire:
		s.retire(ctx)
	case actor.Terminated:
		s.routee = actor.PID{}
		if ctx.Now().Sub(s.since) >= maxRetry {
			s.failures = 0
		}
		s.retry(ctx, false)
	default:
		ctx.Unhandled()
	}
}

func (s *slot) start(ctx *actor.Context) {
	request := remote.SpawnRequest{Kind: s.cfg.Kind, Args: s.cfg.Args, Owner: ctx.Self()}
	actor.Go(ctx, func(c context.Context) (actor.PID, error) {
		return s.cfg.Cluster.Remote().Spawn(c, s.node.Addr, request)
	}, func(routee actor.PID, err error) {
		if err != nil {
			pause, event := s.retry(ctx, true), ctx.Log().Warn
			if s.warned { // warn only once: a node such as a lighthouse always refuses
				event = ctx.Log().Debug
			}
			s.warned = true
			event().Err(err).Stringer("again_in", pause).Msg("routee can't be started")
			return
		}
		s.routee, s.since, s.warned = routee, ctx.Now(), false
		ctx.Watch(routee)
		ctx.Tell(ctx.Parent(), slotChanged{slot: ctx.Self(), routee: routee})
	})
}

// retire sends Identify to the routee, and stops the slot when the reply arrives, or after
// maxFlush. Identify is queued behind the routee's earlier messages. If the slot stopped at once,
// the notice of its termination could overtake those messages, and stop the routee too early.
func (s *slot) retire(ctx *actor.Context) {
	if s.routee.IsZero() {
		ctx.Stop(ctx.Self())
		return
	}
	actor.AwaitCall(ctx, func(_ context.Context, done func(any, error)) {
		flush := ctx.System().Promise(maxFlush, done)
		s.flush = &flush
		if err := s.routee.Offer(actor.Identify{}, flush); err != nil {
			flush.Fail(err)
		}
	}, func(any, error) { ctx.Stop(ctx.Self()) })
}

func (s *slot) PostStop(*actor.Context) {
	if s.flush != nil {
		s.flush.Fail(actor.ErrStopped)
	}
}

// retry schedules the start of a new routee after a backoff, and returns that delay. It also
// notifies the deployment; failed is true if the routee couldn't be started, and false if it has
// stopped.
func (s *slot) retry(ctx *actor.Context, failed bool) time.Duration {
	pause := actor.Backoff{Min: minRetry, Max: maxRetry}.Delay(s.failures, nil)
	s.failures++
	ctx.After(pause, startDue{})
	ctx.Tell(ctx.Parent(), slotChanged{slot: ctx.Self(), failed: failed})
	return pause
}
