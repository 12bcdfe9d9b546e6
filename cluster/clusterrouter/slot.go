package clusterrouter

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/remote"
)

// minRetry and maxRetry limit the pause before a routee is started again. It begins at
// minRetry once a routee has lived for maxRetry.
const minRetry, maxRetry = time.Second, 30 * time.Second

// maxFlush is how long a slot waits for its routee to reach the end of its mailbox.
const maxFlush = 30 * time.Second

// slot keeps one routee running on a node. It owns the routee: when the slot ends, for
// whatever reason, the node stops the routee behind its mailbox.
type slot struct {
	cfg  PoolConfig
	node membership.Node

	failures int
	since    time.Time      // when the routee was started
	routee   actor.PID      // zero: not running
	warned   bool           // of a failed start, since the last routee
	flush    *actor.Promise // nil unless the slot retires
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
			if s.warned { // a node without the routees, such as a lighthouse, refuses permanently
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

// retire stops the slot when the routee has answered a question. The question travels behind the
// routee's messages, while the news of the slot's end could overtake them.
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

// retry starts another routee after a pause, which it returns.
func (s *slot) retry(ctx *actor.Context, failed bool) time.Duration {
	pause := actor.Backoff{Min: minRetry, Max: maxRetry}.Delay(s.failures, nil)
	s.failures++
	ctx.After(pause, startDue{})
	ctx.Tell(ctx.Parent(), slotChanged{slot: ctx.Self(), failed: failed})
	return pause
}
