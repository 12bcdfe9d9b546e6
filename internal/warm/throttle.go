package warm

import "sync"

// inFlightMax limits the bytes of states that all deliveries together have on their way to one node.
// It is half the default size of a connection's buffer. Without it, the shards of a leaving node would
// fill that buffer, and unrelated asks to the same node would fail.
const inFlightMax = 2 << 20

// throttle lets the deliveries to each node take turns. The zero value is ready for use, and safe for
// concurrent use.
type throttle struct {
	mu     sync.Mutex
	byAddr map[string]*inFlight // only the nodes to which something is on its way
}

type inFlight struct {
	bytes   int
	waiting []turn // at most a few for each delivery, in the order of their arrival
}

type turn struct {
	bytes int
	start func()
}

// acquire calls start as soon as so many bytes may be sent to addr. The caller must then release them.
func (t *throttle) acquire(addr string, bytes int, start func()) {
	t.change(addr, func(f *inFlight) { f.waiting = append(f.waiting, turn{bytes, start}) })
}

// release records that bytes have arrived at addr, or are lost.
func (t *throttle) release(addr string, bytes int) {
	t.change(addr, func(f *inFlight) { f.bytes -= bytes })
}

// change applies apply under the lock, and then starts the turns that fit.
func (t *throttle) change(addr string, apply func(*inFlight)) {
	t.mu.Lock()
	if t.byAddr == nil {
		t.byAddr = map[string]*inFlight{}
	}
	f := t.byAddr[addr]
	if f == nil {
		f = &inFlight{}
		t.byAddr[addr] = f
	}
	apply(f)
	var due []turn
	for len(f.waiting) > 0 && (f.bytes == 0 || f.bytes+f.waiting[0].bytes <= inFlightMax) {
		f.bytes += f.waiting[0].bytes
		due = append(due, f.waiting[0])
		f.waiting[0], f.waiting = turn{}, f.waiting[1:]
	}
	if f.bytes == 0 {
		delete(t.byAddr, addr)
	}
	t.mu.Unlock()
	for _, next := range due {
		next.start()
	}
}
