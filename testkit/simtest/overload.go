package simtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// WithOverload returns s with limits and bursts that are drawn from r: Rate, Connections,
// MemoryLimit, Burst, MailboxMax and MessageMax. Set the swarm before you add nodes, because a
// process keeps the limits with which it has started. The program then has to cope with refusals,
// such as [actor.ErrOverloaded].
func (s Swarm) WithOverload(r *rand.Rand) Swarm {
	draw := func(oneIn int, lo, hi float64) int {
		if off, n := r.IntN(oneIn) == 0, logUniformF(r, lo, hi); !off {
			return int(n)
		}
		return 0
	}
	s.Rate = draw(2, 1<<20, 128<<20)
	s.Connections = draw(2, 2, 9)
	s.MemoryLimit = int64(draw(4, 1<<20, 256<<20))
	s.MailboxMax = draw(2, 2, 200)
	s.MessageMax = min(draw(2, 1<<10, 4*messageMax), messageMax)
	s.Burst = time.Duration(draw(4, float64(4*time.Second), float64(time.Minute)))
	s.BurstMax = logUniform(r, 200*time.Millisecond, 30*time.Second)
	return s
}

// messageMax is the largest simulated payload: the default of codec.MaxSize, minus 1 KiB for the
// message's other fields.
const messageMax = 1<<20 - 1<<10

// MessageSize draws the size in bytes for the payload of a message. Most payloads are empty, so
// that a seed stays cheap. One in 32 has up to MessageMax bytes, and a quarter of those have
// exactly MessageMax.
func (s Swarm) MessageSize(r *rand.Rand) int {
	switch {
	case s.MessageMax <= 0 || r.IntN(32) > 0:
		return 0
	case r.IntN(4) == 0:
		return s.MessageMax
	}
	return int(logUniformF(r, 1, float64(s.MessageMax)))
}

// memory implements actor.Memory for a simulated process. It derives the memory use from the
// mailboxes and from injected bursts, not from the real heap.
type memory struct{ p *process }

func (m memory) Limit() int64 { return m.p.memoryLimit }
func (memory) Collect()       {}

func (m memory) Live() int64 {
	switch {
	case m.p.shortages > 0:
		return m.p.memoryLimit
	case m.p.floods > 0:
		return m.p.memoryLimit - m.p.memoryLimit/8
	case m.p.sys == nil:
		return 0
	}
	return m.p.sys.MailboxBytes()
}

// ballast is a dummy message whose reported size in bytes is its value. [World.Burst] uses it to
// fill the mailboxes without allocating memory.
type ballast int

func (b ballast) MessageSize() int { return int(b) }

// Burst simulates an overload of n for the duration d. It floods a dummy actor, which uses up the
// memory budget that all mailboxes share. During the second half of d, the whole process is also
// low on memory, and refuses application messages from other nodes. Burst returns immediately. It
// has no effect on a process that started without [Swarm.MemoryLimit].
func (w *World) Burst(n *Node, d time.Duration) {
	p := n.proc
	if p == nil || p.sys == nil || p.memoryLimit <= 0 {
		return
	}
	w.fault(n.name, "a burst fills the memory of %s for %v", n.name, brief(d))
	over := new(actor.Latch)
	w.bursts, p.bursts = append(w.bursts, over), append(p.bursts, over)
	w.after(d/2, kindFault, "shortage "+n.name, p.uid, func() {
		if !over.IsOpen() {
			p.shortages++
			over.Notify(func() { p.shortages-- })
		}
	})
	w.after(d, kindFault, "end of burst "+n.name, p.uid, func() {
		if !over.IsOpen() && !p.dead {
			w.repair(n.name, "the burst on %s is over", n.name)
		}
		over.Open()
	})
	name := fmt.Sprint("simtest-burst-", len(w.bursts))
	p.Go(func() { p.flood(name) })
}

// flood spawns an actor that occupies the remaining memory budget of the mailboxes until all
// bursts of the process have ended.
func (p *process) flood(name string) {
	limit := cmp.Or(p.sys.Config().MailboxBytes, p.memoryLimit/4)
	_, _ = p.sys.Spawn(name, func() actor.Actor { // if the system is stopping, the burst is skipped
		return floodedActor{p, limit}
	})
}

type floodedActor struct {
	p     *process
	limit int64
}

// PreStart fills the actor's own mailbox, and doesn't read it during the burst.
func (a floodedActor) PreStart(ctx *actor.Context) error {
	const overhead = 256 // more than a mailbox adds to the size of a message
	if capacity := a.limit - ctx.System().MailboxBytes() - overhead; capacity > 0 {
		_ = ctx.Self().TryTell(ballast(capacity)) // a refusal means that the mailboxes are full already
	}
	a.p.floods++
	// A burst that begins meanwhile finds the mailboxes full and adds no ballast of its own, so this
	// one stays until that burst has ended too. The list grows during the loop.
	for i := 0; i < len(a.p.bursts); i++ {
		a.p.Wait(a.p.bursts[i])
	}
	a.p.floods--
	ctx.Self().Tell(actor.PoisonPill{})
	return nil
}

// Receive discards the dummy messages with which [World.Burst] has filled the mailbox.
func (floodedActor) Receive(*actor.Context) {}
