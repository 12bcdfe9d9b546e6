package overload

import (
	"reflect"
	"sync"
	"sync/atomic"
)

// fanouts detects that the same payload is being sent to many queues, as by a topic or a broadcast.
// The queues share one copy, so counting it for each queue would overstate the memory in use. The
// copy lives until the slowest receiver has handled it, so the [Account] total counts it only for
// the longest queues.
//
// The zero value is ready for use, and is safe for concurrent use.
type fanouts struct {
	// inUse is set while recent message payloads are remembered in order to detect that one is sent
	// to many queues.
	inUse atomic.Bool

	mu     sync.Mutex
	recent [8]fanout
	next   int
}

type fanout struct {
	payload uint64
	// msg is retained to keep its payload from being garbage collected, because another payload
	// could otherwise reuse the addresses that identify it.
	msg any
	// payer is the queue for which a broadcast message's payload is counted in full in the memory
	// total, although several queues share that payload.
	payer *Queue

	// first holds two postponed deductions from the total of queued bytes, for the second and third
	// queue that received the same payload. They are applied only when a fourth queue confirms a
	// broadcast, because a forwarded message also passes through a few queues without being shared
	// by them.
	first   [2]discount
	sharers int
}

// discount is a number of a queue's bytes that can be left out of the account's total, because the
// same payload is counted for another queue.
type discount struct {
	queue *Queue
	bytes int64
}

// applyDiscount removes the shared bytes in d from the account's total, unless d's queue has been
// emptied in the meantime.
func (a *Account) applyDiscount(d discount) {
	d.queue.shared.Add(d.bytes)
	a.used.Add(-d.bytes)
	if d.queue.shared.Load() > d.queue.Held() {
		a.used.Add(d.queue.shared.Swap(0))
	}
}

func (a *Account) share(f *fanout, d discount) {
	f.sharers++
	if f.sharers <= len(f.first) {
		f.first[f.sharers-1] = d
		return
	}
	if f.sharers == len(f.first)+1 {
		for _, earlier := range f.first {
			a.applyDiscount(earlier)
		}
	}
	a.applyDiscount(d)
}

const (
	// minFanoutSize is the smallest message size, in bytes, for which it is worth checking whether
	// other queues hold the same payload.
	minFanoutSize = 512
	// minBlockSize is the smallest size, in bytes, at which a string or slice counts as part of a
	// shared payload. Smaller ones, such as a recipient's name, are counted for each message.
	minBlockSize = 256
)

// forceOnce is like [Account.Force], but avoids counting a broadcast payload repeatedly. The n
// bytes include msg, which has the given size. If other queues have just received the same payload,
// its bytes are added to q but not to the account's total.
func (a *Account) forceOnce(q *Queue, n int64, msg any, size int64) {
	var p payload
	if size >= minFanoutSize && a.used.Load() > a.limit/16 {
		p = a.Sizes.payloadOf(msg)
	}
	if p.id == 0 {
		a.Force(q, n)
		return
	}
	f := &a.fanouts
	f.mu.Lock()
	defer f.mu.Unlock()
	known, held := f.find(p.id), q.Held()
	a.Force(q, n)
	switch {
	case known == nil:
		f.recent[f.next], f.next = fanout{payload: p.id, msg: msg, payer: q}, (f.next+1)%len(f.recent)
		f.inUse.Store(true)
	case known.payer == q, held >= 2*known.payer.Held():
		known.payer = q
	default:
		// Assume that msg is typical of all n bytes.
		shared := int64(float64(n) * float64(max(size-p.rest, 0)) / float64(size))
		a.share(known, discount{q, shared})
	}
}

func (f *fanouts) find(payload uint64) *fanout {
	for i := range f.recent {
		if f.recent[i].payload == payload {
			return &f.recent[i]
		}
	}
	return nil
}

// forget drops the references to recent messages, so that they can be garbage collected.
func (f *fanouts) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inUse.Store(false)
	clear(f.recent[:])
	f.next = 0
}

// payload describes the memory that a message refers to.
type payload struct {
	id   uint64 // hash of the addresses that the message refers to; 0 if none are known
	rest int64  // bytes that aren't shared between copies of the message
}

func (s *Sizes) payloadOf(msg any) payload {
	v := reflect.ValueOf(msg)
	p := payload{rest: MessageOverhead}
	if v.Kind() == reflect.Pointer && !v.IsNil() {
		if plan := s.planOf(v.Type()); !plan.own && !plan.sizer {
			target := s.planOf(v.Type().Elem())
			p.rest += target.size
			for _, b := range target.blocks {
				address, length := b.read(v.UnsafePointer())
				p.addBlock(address, length, b.element)
			}
			return p
		}
	}
	if !v.IsValid() || !s.addPayload(&p, v, maxCarriers) {
		return payload{}
	}
	p.rest += int64(v.Type().Size())
	return p
}

// addPayload adds the addresses that v refers to into p's hash. It returns false if those addresses
// aren't enough to identify v's payload.
func (s *Sizes) addPayload(p *payload, v reflect.Value, depth int) bool {
	plan := s.planOf(v.Type())
	if plan.sizer && v.Kind() != reflect.Pointer || depth == 0 {
		return false
	}
	switch v.Kind() {
	case reflect.String:
		p.addBlock(v.Pointer(), v.Len(), 1)
	case reflect.Slice:
		p.addBlock(v.Pointer(), v.Len(), int64(v.Type().Elem().Size()))
	case reflect.Map, reflect.Pointer:
		if !v.IsNil() {
			p.add(v.Pointer(), 0)
		}
	case reflect.Interface:
		if !v.IsNil() {
			p.rest += int64(v.Elem().Type().Size())
			return s.addPayload(p, v.Elem(), depth-1)
		}
	case reflect.Struct:
		for _, f := range plan.fields {
			if !s.addPayload(p, v.Field(f.index), depth-1) {
				return false
			}
		}
	default:
		return plan.fixed
	}
	return true
}

// addBlock adds a string or slice of length elements, each of element bytes, to p. A large one
// contributes to p's hash, and a small one to its unshared bytes.
func (p *payload) addBlock(address uintptr, length int, element int64) {
	if size := int64(length) * element; size < minBlockSize {
		p.rest += size
		return
	}
	p.add(address, length)
}

func (p *payload) add(address uintptr, length int) {
	const odd = 0x9e3779b97f4a7c15
	p.id = ((p.id^uint64(address))*odd ^ uint64(length)) * odd
	p.id ^= p.id >> 32
}
