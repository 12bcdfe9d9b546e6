package failover

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/base/handle"
	"github.com/troupe-go/troupe/internal/local/errclass"
)

// maxKept is how many asks a component keeps. Further asks are sent once. The askers have the requests in memory anyway, so
// the number bounds the bytes that keeping adds.
const maxKept = 100_000

// Keeper has the unanswered requests that went to one shard or singleton, in their order. T is the component's form of a
// message. The zero value is empty, and is safe for concurrent use. A keeper calls nothing that sends while it holds its lock.
type Keeper[T any] struct {
	mu          sync.Mutex
	first, last *Kept[T]
	failed      int
}

// Kept is one attempt of a request.
type Kept[T any] struct {
	Message T
	Kind    Kind

	keeper  *Keeper[T]
	ask     actor.PID
	attempt handle.Attempt[actor.PID]
	peer    *Peer
	sentAt  time.Time

	// The lock of the keeper guards the rest.
	previous, next *Kept[T]
	listed         bool
	failed         bool // the attempt has ended, and the request is due
	refused        bool // that attempt has had no effect
}

// Keep begins an attempt to send a request to a peer. The caller sends the request from [Kept.Sender], and then calls
// [Kept.Sent]. Keep returns nil if the sender isn't an ask of this node, or too many asks are kept.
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

// Sender returns the ref that stands in for the ask.
func (r *Kept[T]) Sender() actor.PID { return r.attempt.Sender() }

// Sent takes the results of the send, and returns those for the sender, who mustn't see an error that a repetition may cure.
func (r *Kept[T]) Sent(retry *actor.Latch, err error) (*actor.Latch, error) {
	if err == nil {
		return nil, nil
	}
	r.keeper.mu.Lock()
	defer r.keeper.mu.Unlock()
	switch {
	case retry != nil: // the sender still has the request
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

// repeatsAfter takes the failure of the attempt, and reports whether the request is due now.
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

// mayComeFromFailover reports whether a host that loses its entities or its singleton answers with such an error. A
// repetition would only prolong an overload, and repeat a panic.
func mayComeFromFailover(failure error) bool {
	is := func(target error) bool { return errors.Is(failure, target) }
	_, panicked := errors.AsType[*actor.PanicError](failure)
	if panicked || slices.ContainsFunc([]error{actor.ErrOverloaded, actor.ErrMailboxFull, actor.ErrStashFull, actor.ErrBackpressure}, is) {
		return false
	}
	return errclass.Of(failure).Temporary() || slices.ContainsFunc([]error{lease.ErrLost, actor.ErrCancelled, actor.ErrMoved}, is)
}

// isSafe reports whether the host of the attempt has left a trace by which its successor recognises the request.
func (r *Kept[T]) isSafe() bool {
	return r.Kind == Read || r.peer.peers.Deduplicates(r.peer) == Yes
}

func (r *Kept[T]) isDoubted() bool { return r.peer.doubts(r.sentAt) && r.isSafe() }

// IsWaiting reports whether some request is due, or would be due if its receiver had been replaced.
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

// TakeDue removes the requests that the caller has to send again, and returns them in their order: those that have failed
// and, if their receiver has been replaced, those that its former host may have lost. Late answers to them are dead letters.
// A request that has now lost its second host isn't returned, and its ask fails.
func (k *Keeper[T]) TakeDue(replaced bool) []*Kept[T] {
	// repeatsAfter has already judged the attempts that have failed.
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

// remove does nothing if the request has been removed before. The caller holds the lock.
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
