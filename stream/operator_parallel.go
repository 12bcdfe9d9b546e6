package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/wire"
)

// ParallelConfig limits the calls of [AskEach], [AskEachByKey], [Parallel] and [ParallelByKey].
type ParallelConfig struct {
	// Parallelism is the number of calls that may be in progress. Default 16, or Window if that is
	// lower. A higher value hides more latency, and puts more load on the receivers.
	Parallelism int
	// Window is the maximum number of elements that have been read from the input but whose results
	// haven't been yielded yet. It must be at least Parallelism. Default: four times Parallelism. A
	// higher value lets the other calls continue for longer while one element or key is slow, but
	// needs more memory.
	Window int
	// Timeout limits each call, by the system's clock. Default: no limit other than that of the loop's
	// context; if that context has no deadline, an ask has the system's ask timeout.
	Timeout time.Duration
}

func (c ParallelConfig) withDefaults() ParallelConfig {
	c.Parallelism = cmp.Or(c.Parallelism, min(16, cmp.Or(c.Window, 16)))
	c.Window = cmp.Or(c.Window, max(c.Parallelism, 4*min(c.Parallelism, math.MaxInt/4)))
	return c
}

// Validate returns an error for the first field that is out of range.
func (c ParallelConfig) Validate() error {
	switch {
	case c.Parallelism < 0:
		return fmt.Errorf("Parallelism is %d; it must be positive, or 0 for the default", c.Parallelism)
	case c.Window < 0:
		return fmt.Errorf("Window is %d; it must be positive, or 0 for the default", c.Window)
	case c.Window > 0 && c.Window < c.Parallelism:
		return fmt.Errorf("Window is %d; it must be at least Parallelism, which is %d", c.Window, c.Parallelism)
	case c.Timeout < 0:
		return fmt.Errorf("Timeout is %v; it must be positive, or 0 for none", c.Timeout)
	}
	return nil
}

// AskEach sends each element of in as an ask, and yields the replies in the order of the elements.
// The last argument is a function that selects the receiver of each element. For entities, it looks
// like this:
//
//	func(d Deposit) actor.Ref[Command] { return accounts.Ref(d.Account) }
//
// The asks are concurrent, so an actor may receive them in any order; see [AskEachByKey]. If an ask
// fails, the flow yields the replies for the earlier elements, then the error, and stops. Later
// elements may have been handled by then. To retry or skip a failed ask, call [actor.Ask] in
// [Parallel].
func AskEach[T actor.Request[R], M, R any](sys *actor.System, in Flow[T], cfg ParallelConfig, to func(T) actor.Ref[M]) Flow[R] {
	return inOrder("AskEach", sys, in, cfg, askVia[T, M, R](to))
}

// AskEachByKey is like [AskEach], but sends an element only after the previous element with the
// same key was answered. The key is typically the id of an entity. Replies are yielded as they
// arrive, as in [ParallelByKey].
func AskEachByKey[T actor.Request[R], K comparable, M, R any](sys *actor.System, in Flow[T], cfg ParallelConfig, key func(T) K, to func(T) actor.Ref[M]) Flow[R] {
	return byKey("AskEachByKey", sys, in, cfg, key, askVia[T, M, R](to))
}

// askVia returns a function that sends a request as an ask to the ref to(request). It returns nil
// if to is nil.
func askVia[T actor.Request[R], M, R any](to func(T) actor.Ref[M]) func(context.Context, T) (R, error) {
	if to == nil {
		return nil
	}
	return func(ctx context.Context, request T) (R, error) { return actor.Ask[M, R](ctx, to(request), request) }
}

// Parallel invokes call for several elements of in concurrently, and yields the results in the
// order of the elements. After a call has failed, no further call starts. If a call or the input
// fails, the flow yields the results of all earlier elements, and then the error.
func Parallel[T, R any](sys *actor.System, in Flow[T], cfg ParallelConfig, call func(ctx context.Context, element T) (R, error)) Flow[R] {
	return inOrder("Parallel", sys, in, cfg, call)
}

// ParallelByKey is like [Parallel], but processes elements with the same key one at a time, in
// order. It yields each result as soon as its call returns, so a slow key delays the other keys
// only once its elements fill cfg.Window. A failed call cancels the other calls immediately.
func ParallelByKey[T any, K comparable, R any](sys *actor.System, in Flow[T], cfg ParallelConfig, key func(T) K, call func(ctx context.Context, element T) (R, error)) Flow[R] {
	return byKey("ParallelByKey", sys, in, cfg, key, call)
}

func inOrder[T, R any](name string, sys *actor.System, in Flow[T], cfg ParallelConfig, call func(context.Context, T) (R, error)) Flow[R] {
	return operate(name, sys, checkParallel(in, cfg, call), func(s *stage) operator[R] {
		o := &orderedCalls[T, R]{callPool: callPool[T, R]{stage: s, cfg: cfg.withDefaults(), call: call}}
		o.start(in, o.accept)
		return o
	})
}

func byKey[T any, K comparable, R any](name string, sys *actor.System, in Flow[T], cfg ParallelConfig, key func(T) K, call func(context.Context, T) (R, error)) Flow[R] {
	invalid := checkParallel(in, cfg, call)
	if key == nil {
		invalid = errors.New("the key function is nil")
	}
	return operate(name, sys, invalid, func(s *stage) operator[R] {
		k := &keyedCalls[T, K, R]{callPool: callPool[T, R]{stage: s, cfg: cfg.withDefaults(), call: call}, key: key, waiting: map[K]fifo[T]{}}
		k.start(in, k.accept)
		return k
	})
}

func checkParallel[T, R any](in Flow[T], cfg ParallelConfig, call func(context.Context, T) (R, error)) error {
	switch {
	case in == nil:
		return errNilFlow
	case call == nil:
		return errors.New("the function for the elements is nil")
	}
	return cfg.Validate()
}

// callPool runs a parallel operator's calls concurrently, up to cfg.Parallelism at a time, and
// starts them in the order of submission.
type callPool[T, R any] struct {
	*stage
	cfg  ParallelConfig
	call func(context.Context, T) (R, error)

	reader sleeper
	// held counts the elements that were read from the input, but whose results the consumer hasn't
	// received yet.
	held     int
	running  int
	queue    fifo[pendingCall[T, R]]
	halted   bool  // set after a call has failed; no further call starts
	inputErr error // input's error, reported after all earlier results
}

type pendingCall[T, R any] struct {
	element T
	done    func(R, error) // receives the call's result, with stage.mu held
}

func (p *callPool[T, R]) start(in Flow[T], accept func(T) error) {
	hasCapacity := func() bool { return p.held < p.cfg.Window && !p.halted }
	readInput(p.stage, in, &p.reader, accept, hasCapacity, func(err error) {
		p.inputErr = err
		p.release(0)
	})
}

// release records that the results of n elements were taken, so that more input can be read. Once
// no results are outstanding, it fails the run with the input's error, if there is one.
func (p *callPool[T, R]) release(n int) {
	p.held -= n
	if p.held == 0 {
		p.fail(p.inputErr)
	}
	p.reader.wake()
}

func (p *callPool[T, R]) submit(element T, done func(R, error)) {
	p.queue.push(pendingCall[T, R]{element, done})
	p.dispatch()
}

func (p *callPool[T, R]) dispatch() {
	for p.running < p.cfg.Parallelism && !p.halted {
		next, ok := p.queue.pop()
		if !ok {
			return
		}
		p.running++
		var result R
		p.spawn(func() (err error) {
			result, err = p.invoke(next.element)
			return err
		}, func(err error) {
			p.running--
			p.halted = p.halted || err != nil
			next.done(result, err)
			p.dispatch()
		})
	}
}

// invoke calls the user's function for element, with cfg.Timeout applied.
func (p *callPool[T, R]) invoke(element T) (R, error) {
	if p.cfg.Timeout == 0 {
		return p.call(p.ctx, element)
	}
	deadline := p.sys.Clock().Now().Add(p.cfg.Timeout)
	if outer, limited := p.ctx.Deadline(); limited && outer.Before(deadline) {
		return p.call(p.ctx, element)
	}
	ctx := callContext{ending.WithValues(p.ctx), deadline}
	defer ctx.End(context.Canceled)
	defer ending.AfterFuncOn(p.ctx, p.sys.Executor(), func() { ctx.End(context.Cause(p.ctx)) })()
	defer p.sys.Clock().AfterFunc(p.cfg.Timeout, func() { ctx.End(context.DeadlineExceeded) }).Stop()
	return p.call(ctx, element)
}

// callContext is the context of one call that has a timeout. It has the values of the loop's
// context, and a deadline on the system's clock.
type callContext struct {
	*ending.Context
	deadline time.Time
}

func (c callContext) Deadline() (time.Time, bool) { return c.deadline, true }

// orderedCalls is the operator that yields results in the order of the elements.
type orderedCalls[T, R any] struct {
	callPool[T, R]
	outcomes fifo[*callOutcome[R]]
}

type callOutcome[R any] struct {
	known  bool
	result R
	err    error
}

func (o *orderedCalls[T, R]) accept(element T) error {
	outcome := new(callOutcome[R])
	o.locked(func() {
		o.held++
		o.outcomes.push(outcome)
		o.submit(element, func(result R, err error) { *outcome = callOutcome[R]{true, result, err} })
	})
	return nil
}

func (o *orderedCalls[T, R]) take(bool) (none R, ok bool) {
	if len(o.outcomes) == 0 || !o.outcomes[0].known {
		return none, false
	}
	if err := o.outcomes[0].err; err != nil {
		o.fail(err)
		return none, false
	}
	first, _ := o.outcomes.pop()
	o.release(1)
	return first.result, true
}

// keyedCalls is the operator that makes one call at a time for each key.
type keyedCalls[T any, K comparable, R any] struct {
	callPool[T, R]
	key func(T) K
	// waiting holds, for each key with an unfinished call, the elements that are queued behind that
	// call.
	waiting map[K]fifo[T]
	results fifo[R]
}

func (k *keyedCalls[T, K, R]) accept(element T) error {
	key := k.key(element)
	// A key such as NaN could never be found in the map again.
	if same := key; same != key {
		return k.named(fmt.Errorf("the key %s isn't equal to itself", wire.Printable(fmt.Sprint(key))))
	}
	k.locked(func() {
		k.held++
		if queue, busy := k.waiting[key]; busy {
			k.waiting[key] = append(queue, element)
		} else {
			k.waiting[key] = nil
			k.submitFor(key, element)
		}
	})
	return nil
}

func (k *keyedCalls[T, K, R]) submitFor(key K, element T) {
	k.submit(element, func(result R, err error) {
		if err != nil {
			k.fail(err)
			return
		}
		k.results.push(result)
		queue := k.waiting[key]
		if next, ok := queue.pop(); ok {
			k.waiting[key] = queue
			k.submitFor(key, next)
		} else {
			delete(k.waiting, key)
		}
	})
}

func (k *keyedCalls[T, K, R]) take(bool) (R, bool) {
	result, ok := k.results.pop()
	if ok {
		k.release(1)
	}
	return result, ok
}
