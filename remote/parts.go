package remote

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// stalledAfter is how long an incoming large message may make no progress while memory is reserved
// for it. Its connection is then closed, to free the memory for other messages.
const stalledAfter = 10 * time.Second

// parts reassembles the large messages that arrive in parts on one connection. It reserves memory
// for each message in a budget that all connections share, and only then allows the sender to send
// the rest of the message.
type parts struct {
	node   *node
	budget *budget
	// conn identifies this connection in requests to the shared memory budget for large messages.
	conn    uint64
	back    *replyStream
	stalled func() // called when a message makes no progress for too long

	mu       sync.Mutex
	assembly *proto.Assembly
	message  uint64 // ordinal of the large message that is being received
	held     int    // bytes of memory reserved for the large message that is arriving
	waits    bool   // set while the current message waits for memory
	over     bool
	timer    actor.Timer // checks for a stall; nil unless a message is being collected
	seen     uint64      // bytes that had been received at the last check for a stall
}

// add handles the body of the next part frame. After the last part it returns the message, and the
// caller must call next when it has handled that message. isRefused is called with the start of
// each message. If it returns true, the remaining parts are discarded, only the start is returned,
// and whole is false.
func (p *parts) add(body []byte, isRefused func(prefix []byte) bool) (message []byte, whole bool, err error) {
	p.mu.Lock()
	if p.assembly == nil {
		p.assembly = proto.NewAssembly(p.node.self.Capabilities.LargeMax)
	}
	discarded := p.assembly.Discarded()
	message, err = p.assembly.Add(body)
	total, begins := p.assembly.Length(), p.timer == nil && !discarded
	refused := err == nil && message == nil && begins && isRefused(p.assembly.Head())
	if refused {
		p.assembly.Discard()
	}
	p.mu.Unlock()
	if err != nil || message != nil {
		return message, !discarded, err
	}
	if begins && !refused {
		p.requestMemory(total)
	}
	p.grant()
	return nil, false, nil
}

// next releases the memory of the completed message, and allows the sender to start another.
func (p *parts) next() {
	p.release(false)
	p.grant()
}

// requestMemory requests total bytes from the memory budget for a message whose first part has
// arrived, and starts the timer that detects a stall.
func (p *parts) requestMemory(total int) {
	p.mu.Lock()
	if p.over {
		p.mu.Unlock()
		return
	}
	p.message++
	message := p.message
	p.waits, p.seen = true, p.assembly.Received()
	p.timer = p.node.clock.AfterFunc(stalledAfter, p.checkStalled)
	p.mu.Unlock()
	if p.budget.reserve(p.conn, total, func() { p.reserved(message, total) }) {
		p.reserved(message, total)
	}
}

// reserved is called when the budget has reserved total bytes for the message with the given
// number. It allows the sender to continue.
func (p *parts) reserved(message uint64, total int) {
	p.mu.Lock()
	// The message may have been completed, or the connection closed, while the reservation was
	// being granted.
	if !p.waits || p.message != message {
		p.mu.Unlock()
		p.budget.release(total)
		return
	}
	p.waits, p.held = false, total
	p.assembly.Reserve()
	p.mu.Unlock()
	p.grant()
}

// grant sends a flow-control frame that allows the peer to send more bytes of large messages, if
// such a frame is due.
func (p *parts) grant() {
	p.mu.Lock()
	n, due := p.assembly.Grant()
	p.mu.Unlock()
	if due {
		p.back.reply(proto.AppendNumber(nil, proto.KindCredit, n))
	}
}

func (p *parts) checkStalled() {
	p.mu.Lock()
	if p.timer == nil || p.over {
		p.mu.Unlock()
		return
	}
	stalled := !p.waits && p.assembly.Received() == p.seen
	p.seen = p.assembly.Received()
	if !stalled {
		p.timer = p.node.clock.AfterFunc(stalledAfter, p.checkStalled)
	}
	p.mu.Unlock()
	if stalled {
		p.stalled()
	}
}

// release returns the current message's memory to the budget, or cancels the request for it. over
// is true if the connection has closed.
func (p *parts) release(over bool) {
	p.mu.Lock()
	held, waited := p.held, p.waits
	p.held, p.waits, p.over = 0, false, p.over || over
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
	p.mu.Unlock()
	if waited {
		p.budget.withdraw(p.conn)
	}
	if held > 0 {
		p.budget.release(held)
	}
}
