package remote

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Close implements [Remote.Close].
func (r *endpoint) Close() {
	r.beginClose()
	r.sys.Executor().Wait(&r.closed)
}

// Flush implements [Remote.Flush].
func (r *endpoint) Flush(ctx context.Context) error {
	peers := r.sortedPeers()
	each := make([]*actor.Latch, len(peers))
	for i, p := range peers {
		each[i] = allOf([]*actor.Latch{p.receipts(), p.stopsReceipt()})
	}
	transit.Await(ctx, r.sys, transit.Transfer{
		What: "the messages on their way to other nodes", Done: allOf(each), Progress: progressOf(peers),
		Stall: r.cfg.FlushTimeout, StallIsSetting: r.cfg.FlushTimeout != flushTimeoutDefault, Finite: true,
	})
	for i, p := range peers {
		if !each[i].IsOpen() {
			err := actor.ErrTimeout
			if ctx.Err() != nil {
				err = cmp.Or(r.sys.Wait(ctx, each[i]), err) // Wait's error includes the cause of ctx
			}
			return fmt.Errorf("%s hasn't confirmed all messages of this node: %w", p.addr, err)
		}
	}
	return nil
}

// controlReceipts implements transit.ControlReceipts. It returns a latch that opens when each peer
// in addrs has read the control messages sent so far, or its control connection has closed.
func (r *endpoint) controlReceipts(addrs []string) *actor.Latch {
	var each []*actor.Latch
	for _, addr := range addrs {
		if p := r.known(addr); p != nil {
			each = append(each, p.controlReceipt())
		}
	}
	return allOf(each)
}

// progressOf returns a function whose result keeps changing while any of the peers reads user
// messages, or acknowledges system messages that Flush or Close is waiting for.
func progressOf(peers []*peer) func() uint64 {
	return func() (n uint64) {
		for _, p := range peers {
			n += p.progress() + p.flushed.Load()
		}
		return n
	}
}

// beginClose starts a graceful shutdown of remoting: it refuses new messages, and sends a goodbye
// frame to every peer. Further calls do nothing.
func (r *endpoint) beginClose() {
	if !r.closing.CompareAndSwap(false, true) {
		return
	}
	r.stopTimers()
	r.lifelines.close()
	peers := r.sortedPeers()
	r.leavingMu.Lock()
	// The extra count is released below, so that the shutdown also proceeds if there are no peers.
	r.leaving = len(peers) + 1
	r.flushTimer = forward.AfterIdle(r.clock, r.cfg.FlushTimeout, progressOf(peers))(r.finish)
	r.leavingMu.Unlock()
	for _, p := range peers {
		p.post(func(a *assoc.Association, now time.Time) { a.Leave(now, p.shellState()) })
	}
	r.left()
}

// left records that the shutdown handshake (the goodbye) with one peer has finished, and completes
// the shutdown if nothing else is pending.
func (r *endpoint) left() {
	r.leavingMu.Lock()
	r.leaving--
	r.leavingMu.Unlock()
	r.finishSoon()
}

// finish closes the listener and all connections. It opens r.closed when the last connection has
// closed, or after a timeout.
func (r *endpoint) finish() {
	if !r.over.CompareAndSwap(false, true) {
		return
	}
	r.leavingMu.Lock()
	r.flushTimer.Stop()
	r.leavingMu.Unlock()
	r.listener.Close()
	for _, p := range r.sortedPeers() {
		r.alive.begin()
		p.post(func(*assoc.Association, time.Time) {
			defer r.alive.end()
			p.end()
		})
	}
	for _, i := range r.sortedConns() {
		if i.open.Load() {
			i.stop(proto.AppendRefusal(nil, r.stoppingNow()))
		} else {
			i.kill()
		}
	}
	late := r.clock.AfterFunc(r.closeTimeout(), r.abandonConnections)
	r.alive.whenNone(func() {
		late.Stop()
		r.closed.Open()
	})
}

// abandonConnections lets Close return although some connections haven't closed in time. It first
// counts their unconfirmed messages as lost or in doubt.
func (r *endpoint) abandonConnections() {
	r.log().Warn().Int("connections", r.alive.count()).Msg("connections did not end in time")
	peers := r.sortedPeers()
	var left atomic.Int64
	left.Store(int64(len(peers)) + 1)
	settled := func() {
		if left.Add(-1) == 0 {
			r.closed.Open()
		}
	}
	for _, p := range peers {
		p.post(func(*assoc.Association, time.Time) {
			p.settle()
			settled()
		})
	}
	for _, i := range r.sortedConns() {
		i.kill()
	}
	settled()
}

// finishSoon completes the shutdown if all peers have been notified and have closed their
// connections to this node. Waiting for those connections ensures that this node still reads the
// messages that the peers sent before they were notified.
func (r *endpoint) finishSoon() {
	r.leavingMu.Lock()
	said := r.flushTimer != nil && r.leaving == 0
	r.leavingMu.Unlock()
	if said && !r.unread() {
		r.finish()
	}
}
