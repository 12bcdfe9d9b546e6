package remote

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// stalledAfter is how long a large message may make no progress once there is room for
// it. Then its connection is given up, because other messages need the room.
const stalledAfter = 10 * time.Second

// parts joins the parts of large messages on one connection. It grants credit to the
// sender while there is memory in the budget that all connections share.
type parts struct {
	node    *node
	budget  *budget
	conn    uint64 // the owner of memory in the budget
	back    *replyStream
	stalled func() // called when a message makes no progress for too long

	mu       sync.Mutex
	assembly *proto.Assembly
	message  uint64 // number of the message that is arriving
	held     int    // bytes taken from the budget
	waits    bool   // for memory in the budget
	over     bool
	timer    actor.Timer // runs while a message arrives
	seen     uint64      // progress of the message when the timer was set
}

// add takes the fields of the next part. With the last part it returns the message; call
// next once that is handled. isRefused decides by the beginning of a message whether it
// is refused; then the rest isn't kept, and whole is false.
func (p *parts) add(body []byte, isRefused func(head []byte) bool) (message []byte, whole bool, err error) {
	p.mu.Lock()
	if p.assembly == nil {
		p.assembly = proto.NewAssembly(p.node.self.Can.LargeMax)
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
		p.claim(total)
	}
	p.grant()
	return nil, false, nil
}

func (p *parts) next() {
	p.release(false)
	p.grant()
}

// claim asks for room for a message that has begun.
func (p *parts) claim(total int) {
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

// reserved notes that there is room for a message.
func (p *parts) reserved(message uint64, total int) {
	p.mu.Lock()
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

// grant tells the sender how much more it may send.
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

// release gives back the memory of the message that is arriving. over says that no other
// message follows.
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
