package failover

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/failure/errclass"
)

// maxKept limits the asks that one region or singleton proxy remembers for resending. Further asks
// are sent only once. No limit on bytes is needed, because the askers keep the requests in memory
// anyway.
const maxKept = 100_000

// Keeper remembers the unanswered requests to one shard or singleton, in the order of sending, so
// that they can be resent if the host fails. T is the caller's representation of a message. The
// zero value is an empty Keeper. It is safe for concurrent use, and never sends a message while it
// holds its lock.
type Keeper[T any] struct {
	mu          sync.Mutex
	first, last *Kept[T]
	failed      int
}

// Kept is one attempt to send a request, which a [Keeper] remembers in case the request must be
// resent.
type Kept[T any] struct {
	Message T
	Kind    Kind

	keeper  *Keeper[T]
	ask     actor.PID
	attempt handle.Attempt[actor.PID]
	peer    *Peer
	sentAt  time.Time

	// previous and next link the keeper's list of requests. Keeper.mu guards them and the fields
	// below.
	previous, next *Kept[T]
	listed         bool
	failed         bool // the attempt has failed, and the request must be resent
	refused        bool // the failed attempt certainly had no effect
}

// Keep remembers the request m, which the caller is about to send to the peer to. The caller must
// use [Kept.Sender] as the sender, and then call [Kept.Sent]. Keep returns nil if ask isn't an ask
// from this node, or if too many asks are kept already.
func (k *Keeper[T]) Keep(m T, kind Kind, ask actor.PID, to *Peer) *Kept[T] {
	ps := to.peers
	if _, isAsk := actor.AskDeadline(ask); !isAsk || ps.kept.Load() >= maxKept {
		return nil
	}
	r := &Kept[T]{Message: m, Kind: kind, keeper: k, ask: ask, peer: to, sentAt: ps.sys.Clock().Now()}
	r.attempt = ps.handle.Asks.NewAttempt(ask, r.repeatsAfter)
	if r.attempt == nil {
		return nil
	}
	k.add(r)
	ps.handle.Asks.OnEnd(ask, r.askEnded)
	return r
}

// Sender returns the ref to use as the request's sender in this attempt, in place of the asker.
func (r *Kept[T]) Sender() actor.PID { return r.attempt.Sender() }

// Sent filters the results of sending the request, and returns the results to report to the
// original sender. It suppresses err if the request is going to be resent.
func (r *Kept[T]) Sent(retry *actor.Latch, err error) (*actor.Latch, error) {
	if err == nil {
		return nil, nil
	}
	r.keeper.mu.Lock()
	defer r.keeper.mu.Unlock()
	switch {
	case retry != nil: // the sender will retry the send itself
		r.attempt.Close()
		r.keeper.remove(r)
	case r.failed:
		return nil, nil
	}
	return retry, err
}

func (r *Kept[T]) askEnded() {
	r.keeper.mu.Lock()
	r.keeper.remove(r)
	r.keeper.mu.Unlock()
	r.attempt.FollowAsk()
}

// repeatsAfter is called when the attempt fails, and reports whether the request will be resent
// instead of failing the ask. lost indicates that the receiver's node is gone or unreachable.
func (r *Kept[T]) repeatsAfter(failure error, lost bool) bool {
	hostFailed := lost || r.peer.doubts(r.sentAt) && mayComeFromFailover(failure)
	if !hostFailed || !r.isSafe() {
		return false
	}
	refused := errclass.Of(failure) == errclass.NotDone
	if lost && !refused && !r.survivesLoss() {
		return false
	}
	r.peer.peers.noteFailure()
	r.keeper.mu.Lock()
	defer r.keeper.mu.Unlock()
	if r.listed {
		r.failed, r.refused = true, refused
		r.keeper.failed++
	}
	return r.listed
}

// survivesLoss records that the host of this attempt may have received the request and never
// answered, and reports whether the request may be sent again. That is allowed only once, because
// the request itself may crash its hosts. The second time, survivesLoss ends the ask, so the caller
// must not hold the keeper's lock.
func (r *Kept[T]) survivesLoss() bool {
	first, again := r.peer.peers.noteLoss(r.ask, r.peer)
	if again {
		r.ask.Tell(actor.Failure{Err: fmt.Errorf("%w: the hosts %s and %s failed one after the other before they answered, and the request may have caused both crashes, "+
			"so it isn't sent again: check the logs of those hosts before you retry", actor.ErrTimeout, first.Node, r.peer.Node)})
	}
	return !again
}

// mayComeFromFailover reports whether failure is an error that a host may return while it loses its
// entities or its singleton. Overload errors and panics are excluded, because resending would only
// prolong the overload or repeat the panic.
func mayComeFromFailover(failure error) bool {
	is := func(target error) bool { return errors.Is(failure, target) }
	_, panicked := errors.AsType[*actor.PanicError](failure)
	if panicked || slices.ContainsFunc([]error{actor.ErrOverloaded, actor.ErrMailboxFull, actor.ErrStashFull, actor.ErrBackpressure}, is) {
		return false
	}
	return errclass.Of(failure).Temporary() || slices.ContainsFunc([]error{lease.ErrLost, actor.ErrCancelled, actor.ErrMoved}, is)
}

// isSafe reports whether the request can be resent without taking effect twice: either it is
// read-only, or its host records command ids, so that the next host can detect the duplicate.
func (r *Kept[T]) isSafe() bool {
	return r.Kind == Read || r.peer.peers.Deduplicates(r.peer) == Yes
}

func (r *Kept[T]) isDoubted() bool { return r.peer.doubts(r.sentAt) && r.isSafe() }

// IsWaiting reports whether any request has to be resent, either now or as soon as its shard or
// singleton moves to another host.
func (k *Keeper[T]) IsWaiting() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for r := k.first; r != nil; r = r.next {
		if r.failed || r.isDoubted() {
			return true
		}
	}
	return false
}

// TakeDue removes and returns the requests that the caller must resend, in their original order. A
// request is due if its attempt has failed. The caller sets replaced when the receiver has moved to
// a new host; the requests that the previous host may have lost are then due as well. Late answers
// to the old attempts become dead letters.
//
// A request that two hosts have lost may itself be crashing them, so TakeDue fails its ask instead
// of returning it.
func (k *Keeper[T]) TakeDue(replaced bool) []*Kept[T] {
	// Failed attempts need no check here, because repeatsAfter has already decided that they may be
	// resent.
	return slices.DeleteFunc(k.removeDue(replaced), func(r *Kept[T]) bool { return !r.failed && !r.survivesLoss() })
}

func (k *Keeper[T]) removeDue(replaced bool) (due []*Kept[T]) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !replaced && k.failed == 0 {
		return nil
	}
	for r := k.first; r != nil; r = r.next {
		if r.failed || replaced && r.isDoubted() && r.attempt.Close() {
			due = append(due, r)
		}
	}
	for _, r := range due {
		k.remove(r)
		// This attempt may have had an effect, so no later failure of the ask may count as "not
		// done".
		if !r.refused {
			r.peer.peers.handle.Asks.SetRepeated(r.ask)
		}
	}
	return due
}

func (k *Keeper[T]) add(r *Kept[T]) {
	k.mu.Lock()
	defer k.mu.Unlock()
	r.previous, r.listed = k.last, true
	if k.last == nil {
		k.first = r
	} else {
		k.last.next = r
	}
	k.last = r
	r.peer.peers.kept.Add(1)
}

// remove unlinks r from the keeper's list, if it is still there. The caller must hold k.mu.
func (k *Keeper[T]) remove(r *Kept[T]) {
	if !r.listed {
		return
	}
	if r.previous == nil {
		k.first = r.next
	} else {
		r.previous.next = r.next
	}
	if r.next == nil {
		k.last = r.previous
	} else {
		r.next.previous = r.previous
	}
	if r.failed {
		k.failed--
	}
	r.previous, r.next, r.listed = nil, nil, false
	r.peer.peers.kept.Add(-1)
}
