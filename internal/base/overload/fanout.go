package overload

import (
	"reflect"
	"sync"
	"sync/atomic"
)

// fanouts recognizes a payload that is being sent to many queues, as a topic or a broadcast does. The payload is in memory
// once, for as long as the slowest queue holds it. So the account counts the payload only for the longest queues.
// The zero value is ready, and safe for concurrent use.
type fanouts struct {
	inUse atomic.Bool // recent isn't empty

	mu     sync.Mutex
	recent [8]fanout
	next   int
}

type fanout struct {
	payload uint64
	msg     any    // keeps the payload alive, so that no other payload gets its addresses
	payer   *Queue // the account counts the payload for this queue

	// A forwarded message passes through a few queues, and only the last queue keeps it. So the first sharers pay, and get
	// their discount only when a further queue proves the fan-out.
	first   [2]discount
	sharers int
}

// discount is bytes that the account needn't count for a queue.
type discount struct {
	queue *Queue
	bytes int64
}

// grant applies a discount, unless the queue has been emptied in the meantime.
func (a *Account) grant(d discount) {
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
			a.grant(earlier)
		}
	}
	a.grant(d)
}

const (
	// minFanoutSize is the size of a message below which sharing isn't worth finding.
	minFanoutSize = 512
	// minBlockSize is the size below which a string or a slice belongs to the message, like a recipient's name.
	minBlockSize = 256
)

// forceOnce is [Account.Force] for n bytes that include a message of the given size. If another queue has just taken the same
// payload, the payload counts towards the share of q, but takes no room from other queues.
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
		shared := int64(float64(n) * float64(max(size-p.rest, 0)) / float64(size)) // the message is a sample of its batch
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

// forget lets go of the recent messages.
func (f *fanouts) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inUse.Store(false)
	clear(f.recent[:])
	f.next = 0
}

// payload describes the memory that a message refers to.
type payload struct {
	id   uint64 // a hash of the addresses; 0: there are none, or they are unknown
	rest int64  // the bytes that each copy of the message has for itself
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

// addPayload adds what v refers to. It returns false if that can't be told from the addresses in v.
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

// addBlock adds a string, or a slice whose elements have the given size.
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
