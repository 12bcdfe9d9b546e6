package singleton

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// leaseLost notifies the manager that its lease is no longer valid, so another node may acquire it
// soon.
type leaseLost struct{ why error }

// leaseState is the purpose for which a node uses the singleton's lease. There is one purpose at a
// time, because each request of the lease client cancels the previous one.
type leaseState uint8

const (
	leaseUnused  leaseState = iota
	leaseProbing            // the lease is being acquired and released as a test of the store
	leaseWanted             // the lease is held, or has been requested, for an instance
)

// leaser acquires and releases a singleton's lease. It is used only during the manager's turn.
type leaser struct {
	name   string        // name of the singleton
	client *owner.Client // nil if the singleton has no lease; the state then remains leaseUnused

	state leaseState
	hold  *owner.Hold // lease that was most recently acquired for an instance, or nil
	// storeErr is the lease store's error from the latest attempt to acquire the singleton's lease.
	// It is nil if the store worked, even if another node holds the lease.
	storeErr error
}

func (l *leaser) isWanted() bool { return l.state == leaseWanted }

// mayRun reports whether this node holds the lease, or the singleton needs none.
func (l *leaser) mayRun() bool { return l.client == nil || l.hold.Valid() }

// follows reports whether this node acquired the lease directly after the holder of previous, or
// the singleton needs no lease. Otherwise another cluster may have run an instance in between, so a
// state from that holder may be stale.
func (l *leaser) follows(previous lease.Token) bool {
	return l.client == nil || l.hold.Token() == previous+1
}

// resume records that the manager may have acquired the lease before it was restarted, so that the
// lease is eventually released.
func (l *leaser) resume() {
	if l.client != nil {
		l.state = leaseWanted
	}
}

// acquire requests the lease for an instance, which cancels a probe in progress. It calls failed
// after each unsuccessful attempt, and granted once this node holds the lease.
func (l *leaser) acquire(ctx *actor.Context, retryEvery time.Duration, failed func(error), granted func()) {
	self := ctx.Self()
	l.state = leaseWanted
	l.client.Acquire(ctx, owner.Request{
		RetryEvery: retryEvery,
		Lost:       func(why error) { self.Tell(leaseLost{why}) },
		Failed: func(err error) {
			l.storeErr = err
			// Another node holds the lease, so the store itself works. That is no reason to give up
			// the instance.
			if errors.Is(err, lease.ErrHeld) {
				l.storeErr = nil
			}
			failed(err)
		},
		Granted: func(hold *owner.Hold) {
			l.hold, l.storeErr = hold, nil
			granted()
		},
	})
}

// guard returns an interceptor that checks, before each message of the singleton instance, that
// this node still holds the lease. If not, it refuses the message and stops the instance. The check
// is needed because after a pause of the process, the instance's timers may fire before the manager
// learns of the loss.
func (l *leaser) guard() actor.Intercept {
	hold := l.hold // the interceptor runs in the turns of the instance, so it must not read l.hold
	return func(ctx *actor.Context, msg any, next func(any)) {
		if hold.Valid() {
			next(msg)
			return
		}
		refuse(ctx, l.name, envelope{msg: msg, from: ref.PeekSender(ctx)}, lease.ErrLost)
		ctx.Stop(ctx.Self())
	}
}

// release gives the lease back, or cancels the request for it.
func (l *leaser) release(ctx *actor.Context) {
	l.state, l.storeErr = leaseUnused, nil
	l.client.Release(ctx, func(err error) {
		if err != nil {
			ctx.Log().Warn().Str("singleton", l.name).Err(err).Msg("the lease could not be given back; the next instance waits until it has run out")
		}
	})
}

// probe tests whether this node can write the lease, and calls answer with the result. Only a write
// proves access to the store, so probe acquires the lease and releases it at once. While the lease
// is in use, the call is ignored, because it would cancel that use.
func (l *leaser) probe(ctx *actor.Context, answer func(fit bool)) {
	if l.state != leaseUnused {
		return
	}
	l.state = leaseProbing
	done := func(err error) {
		if l.state == leaseProbing { // an instance may have requested the lease during the release
			l.state = leaseUnused
		}
		answer(err == nil)
	}
	l.client.Acquire(ctx, owner.Request{Failed: done, Granted: func(*owner.Hold) { l.client.Release(ctx, done) }})
}
