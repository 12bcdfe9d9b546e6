package core

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// A node that leaves makes sure that a node which stays has all its data. It sends the digests of a batch of
// keys, and writes the values that the other node wants. The digests include a receipt, a key that no
// node has, so there is a [Want] even if nothing differs. All releases answer these messages.

// handOverParts is the number of parts in the digests of a handover. With so many, hardly any key of the
// receiver is in the part, so the receiver sends no values back.
const handOverParts = math.MaxUint32

type handOver struct {
	op       uint64
	deadline time.Time
	target   membership.Node
	after    string   // the last key that was compared
	wanted   []string // keys whose values must still be written
	msg      Message  // the Digests or the Write that awaits an answer; nil: none
	receipt  string
	resend   time.Time
	backoff  time.Duration
	lost     error // for the first key that couldn't be handed over
}

func (h *handOver) explain() error {
	return fmt.Errorf("%s hasn't confirmed that it has all changes of this node", h.target.Addr)
}

// HandOver begins an operation that ends when nodes which stay have all the data that this node has now:
// nodes of this zone, or of another one if this zone ends. It replaces an earlier handover.
func (c *Core) HandOver(now, deadline time.Time) (op uint64, out Output) {
	if c.handOver != nil {
		c.endHandOver(c.handOver.explain(), &out)
	}
	c.last++
	op, c.handOver = c.last, &handOver{op: c.last, deadline: deadline}
	c.export(&out)
	c.continueHandOver(now, &out)
	return op, out
}

// successors returns the reachable nodes that can take over. others says that some node stays, reachable
// or not.
func (c *Core) successors() (nodes []membership.Node, others bool) {
	joining := without(c.weak, func(n membership.Node) bool { return !contains(c.greeted, n) })
	staying := without(slices.Concat(c.peers, joining), c.isLeaving)
	others = len(staying) > 0 || slices.ContainsFunc(c.crossZone.nodes, func(n membership.Node) bool { return !c.isAbsent(n) && !c.isLeaving(n) })
	nodes = without(staying, c.isUnreachable)
	if len(nodes) > 0 {
		return nodes, others
	}
	for _, z := range c.crossZone.zones {
		nodes = append(nodes, without(z.Gateways, c.isLeaving)...)
	}
	return nodes, others
}

// continueHandOver sends the next message of the handover, or repeats the last one to the next successor.
func (c *Core) continueHandOver(now time.Time, out *Output) {
	h := c.handOver
	if h == nil {
		return
	}
	if h.msg == nil {
		h.msg, h.backoff = c.nextOfHandOver(h), 0
		if h.msg == nil {
			c.endHandOver(h.lost, out)
			return
		}
	}
	nodes, others := c.successors()
	at := slices.Index(nodes, h.target)
	switch {
	case !others:
		c.endHandOver(nil, out)
	case len(nodes) == 0:
		c.endHandOver(errors.New("no other node that has the data is reachable"), out)
	case !now.Before(h.deadline):
		c.endHandOver(h.explain(), out)
	case h.backoff == 0 || at < 0 || !now.Before(h.resend):
		if at < 0 || h.backoff > 0 {
			h.target = nodes[(at+1)%len(nodes)]
		}
		h.backoff += c.cfg.ResendEvery
		h.resend = now.Add(h.backoff)
		out.send(h.target, h.msg)
	}
}

// nextOfHandOver returns the next message, or nil if the handover is complete.
func (c *Core) nextOfHandOver(h *handOver) Message {
	c.last++
	write, size := Write{Request: c.last}, 0
	for ; len(h.wanted) > 0; h.wanted = h.wanted[1:] {
		switch e, ok := c.entries.Get(h.wanted[0]); {
		case !ok:
		case e.measure() > c.cfg.ItemBytes:
			h.lost = cmp.Or(h.lost, c.oversized(e.Key, e.size))
		case !c.fits(size, e.size):
			return write
		default:
			write.Items, size = append(write.Items, e.Item), size+e.size
		}
	}
	if len(write.Items) > 0 {
		return write
	}
	nodes, _ := c.successors()
	incremental := len(nodes) > 0 && contains(c.greeted, cmp.Or(h.target, nodes[0]))
	h.receipt = strconv.FormatUint(c.last, 10) + "*" // no key ends with *
	digests := Digests{Parts: handOverParts, Keys: []Digest{{Key: h.receipt}}}
	for key, e := range c.entries.From(h.after + "\x00") {
		digests.Keys, h.after = append(digests.Keys, Digest{key, e.digestFor(incremental)}), key
		size += len(key) + 9
		if size >= pageBytes {
			break
		}
	}
	if len(digests.Keys) == 1 {
		return nil
	}
	return digests
}

// wantedByHandOver handles a Want, and returns false if it doesn't answer a handover.
func (c *Core) wantedByHandOver(now time.Time, from membership.Node, m Want, out *Output) bool {
	if len(m.Keys) == 0 || !strings.HasSuffix(m.Keys[0], "*") {
		return false
	}
	if h := c.handOver; h != nil && h.receipt == m.Keys[0] {
		h.target, h.wanted, h.msg, h.receipt = from, m.Keys[1:], nil, ""
		c.continueHandOver(now, out)
	}
	return true
}

// writtenForHandOver handles a Written, and returns false if it doesn't answer a handover.
func (c *Core) writtenForHandOver(now time.Time, m Written, out *Output) bool {
	h := c.handOver
	if h == nil {
		return false
	}
	if w, ok := h.msg.(Write); !ok || w.Request != m.Request {
		return false
	}
	for _, r := range m.Refused {
		if r.Why != ErrDeleted.Error() && r.Why != errUsedAgain.Error() {
			h.lost = cmp.Or(h.lost, fmt.Errorf("%s: %s", h.target.Addr, r.Why))
		}
	}
	h.msg = nil
	c.continueHandOver(now, out)
	return true
}

func (c *Core) endHandOver(err error, out *Output) {
	out.Done = append(out.Done, Result{Op: c.handOver.op, Err: err})
	c.handOver = nil
}

// Seal comes before the last handover. If other nodes stay, changes are refused with why from now on,
// because they wouldn't reach those nodes. The last node goes on, and Seal returns true.
func (c *Core) Seal(why error) (last bool) {
	c.sealed = true
	if _, others := c.successors(); others {
		c.closed = cmp.Or(c.closed, why)
	}
	return c.closed == nil
}

// End says that the membership of this node has ended permanently. Operations that need other nodes fail with why.
// So do all changes, unless the node was the last one and has left in order.
func (c *Core) End(now time.Time, why error) (out Output) {
	c.ended = cmp.Or(c.ended, why)
	if !c.sealed || c.closed != nil {
		c.closed = c.ended
	}
	if c.handOver != nil {
		c.endHandOver(why, &out)
	}
	c.checkAll(now, &out)
	return out
}

// Stop says that the core gets no more ticks and no more answers from the store. No operation waits any more.
func (c *Core) Stop(now time.Time, why error) Output {
	c.sealed, c.store.stopped = false, why
	return c.End(now, why)
}
