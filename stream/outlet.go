package stream

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// batchBytes is the size at which a batch is full.
const batchBytes = 32 << 10

// outlet is the producer's end of a stream. Elements collect in a batch until the endpoint takes it, so
// batches grow only when the producer is faster than the endpoint.
type outlet[T any] struct {
	port
	ctx    *ending.Context // the producer's
	ended  actor.Latch     // opens when result is final
	stats  *flow.SideStats
	check  func(element any) // see owner.registrationCheck
	sender flow.Sender       // belongs to the endpoint

	// Guarded by the lock of the port.
	encoder  flow.Encoder
	sizeOf   func(T) uint64 // nil: elements are encoded
	limit    flow.Window    // of total
	total    flow.Window
	batchMax flow.Window
	batch    flow.Window // the amount in body or values
	body     []byte
	values   []T
	capacity int          // of the next body or values
	sealed   []flow.Input // batches for the endpoint
	refusal  error        // why send fails; nil: the producer may go on
	result   error
}

// newOutlet starts the producer's end. It joins the peer; if peer is zero, it waits for one.
func newOutlet[T any](by owner, peer actor.PID, expiry time.Duration) (*outlet[T], actor.PID, error) {
	h, err := hostOf(by.sys)
	if err != nil {
		return nil, actor.PID{}, err
	}
	o := &outlet[T]{
		port: port{sys: by.sys}, ctx: ending.WithValues(by.values()), stats: &h.stats.Producers,
		check: by.registrationCheck(), encoder: flow.Encoder{Scope: by.sys.Scope()},
	}
	o.stats.Open.Add(1)
	by.keepActive(o.ctx)
	pid, err := h.start(&endpoint{side: o, peer: peer, expiry: expiry}, &o.port)
	if err != nil {
		o.end(err)
	}
	return o, pid, err
}

// send adds an element, after waiting for credit.
func (o *outlet[T]) send(element T) error {
	for {
		changed, err := o.offer(element)
		if err != nil {
			o.finish(err) // a producer that ignores the error must not cause a gap
		}
		if changed == nil {
			return err
		}
		o.sys.Executor().Wait(changed)
	}
}

// offer adds an element, or returns a latch that opens when there may be credit.
func (o *outlet[T]) offer(element T) (*actor.Latch, error) {
	o.mu.Lock()
	defer o.mu.Unlock() // encoders and sizers are code of the program
	switch {
	case o.refusal != nil:
		return nil, o.refusal
	case o.total.Reaches(o.limit):
		return o.nextChange(), nil
	}
	size, err := o.add(element)
	if err != nil {
		return nil, fmt.Errorf("send an element: %w", err)
	}
	o.total.Elements, o.total.Bytes = o.total.Elements+1, o.total.Bytes+size
	o.batch.Elements, o.batch.Bytes = o.batch.Elements+1, o.batch.Bytes+size
	if o.batch.Reaches(o.batchMax) {
		o.seal(false, nil)
	}
	o.wakeEndpoint()
	return nil, nil
}

// hasWindow reports whether the consumer's first credit has arrived.
func (o *outlet[T]) hasWindow() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.limit != flow.Window{}
}

func (o *outlet[T]) add(element T) (size uint64, err error) {
	if o.sizeOf != nil {
		size = o.sizeOf(element)
		if o.values == nil {
			o.values = make([]T, 0, o.capacity)
		}
		o.values = append(o.values, element)
		return size, nil
	}
	if o.body == nil {
		o.body = make([]byte, 0, o.capacity)
	}
	before := len(o.body)
	o.body, err = o.encoder.Append(o.body, element)
	return uint64(len(o.body) - before), err
}

// seal ends the current batch. The caller holds the lock.
func (o *outlet[T]) seal(last bool, err error) {
	f := flow.Frame{Count: o.batch.Elements, Size: o.batch.Bytes, Body: o.body, Last: last, Err: err}
	if o.sizeOf != nil {
		f.Values = o.values
	}
	o.stats.Elements.Add(f.Count)
	o.sealed = append(o.sealed, flow.Input{Kind: flow.Produce, Frame: f})
	used := len(o.body) + len(o.values)
	o.batch, o.body, o.values, o.capacity = flow.Window{}, nil, nil, min(used+used/8, 2*batchBytes)
}

// finish ends the stream after the elements that were sent, with the producer's error. Only the first
// call counts.
func (o *outlet[T]) finish(err error) {
	o.mu.Lock()
	if o.refusal == nil {
		o.refusal, o.result = cmp.Or(err, ErrClosed), err
		o.seal(true, err)
		o.wakeEndpoint()
	}
	cause := o.refusal
	o.unlockChanged()
	o.ctx.End(cause)
}

// end records the end of the stream. A failure of the producer takes precedence.
func (o *outlet[T]) end(err error) {
	o.mu.Lock()
	if o.refusal == nil {
		err = cmp.Or(err, ErrCanceled) // a consumer can't have seen the end yet
		o.refusal = err
	}
	o.over, o.result, o.sealed, o.body, o.values = true, cmp.Or(o.result, err), nil, nil, nil
	cause, result := o.refusal, o.result
	o.stats.Open.Add(-1)
	o.unlockChanged()
	o.stats.Ended[flow.OutcomeOf(result)].Add(1)
	o.ctx.End(cause)
	o.ended.Open()
}

// outcome returns why the stream has ended, or the failure of the producer.
func (o *outlet[T]) outcome() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.result
}

func (o *outlet[T]) connect(local bool) {
	if local {
		o.mu.Lock()
		defer o.mu.Unlock()
		account := access.System(o.sys).Account
		sizeOf := sizerOf[T](&account.Sizes)
		o.sizeOf = sizeOf
		if o.check != nil {
			o.sizeOf = func(element T) uint64 { o.check(element); return sizeOf(element) }
		}
	}
}

func (o *outlet[T]) collect() []flow.Input {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.batch.Elements > 0 && !o.over {
		o.seal(false, nil)
	}
	sealed := o.sealed
	o.sealed, o.woken = nil, false
	return sealed
}

func (o *outlet[T]) step(in flow.Input) flow.Effects {
	before := o.sender.Limit()
	out := o.sender.Step(in)
	if out.Ended {
		o.end(out.Err)
	} else if limit := o.sender.Limit(); limit != before {
		o.mu.Lock()
		o.limit, o.batchMax = limit, o.sender.Window().Quarter()
		o.batchMax.Bytes = min(o.batchMax.Bytes, batchBytes)
		o.unlockChanged()
	}
	return out
}
