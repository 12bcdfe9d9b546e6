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

// Before a node leaves, it ensures that a remaining node has all of its data. It sends the digests
// of a batch of keys, and then writes the values that the other node requests with a [Want]. Each
// batch includes a receipt: a dummy key that no node has, which forces a Want even if nothing
// differs. This uses only ordinary messages, so it works with peers of every release.

// transferParts is the value of Digests.Parts when a leaving node hands over its data. With so many
// partitions, hardly any of the receiver's keys fall into the partition being compared, so the
// receiver sends no values back.
const transferParts = math.MaxUint32

// transfer tracks the transfer of a leaving node's data to a remaining node, the target.
type transfer struct {
	op       uint64
	deadline time.Time
	target   membership.Node
	after    string   // last key whose digest was sent to the receiving node
	wanted   []string // keys that the receiving node requested but wasn't sent yet
	msg      Message  // Digests or Write that awaits a reply, or nil
	// receipt is a dummy key that this leaving node includes in its [Digests] message. The receiver
	// lacks the key and so always requests it, which acknowledges that message.
	receipt string
	resend  time.Time
	backoff time.Duration
	lost    error // error for the first key that couldn't be handed over
}

func (h *transfer) explain() error {
	return fmt.Errorf("%s hasn't confirmed that it has all changes of this node", h.target.Addr)
}

// HandOver starts an operation that transfers this node's current data to nodes that aren't
// leaving, and completes when they have confirmed it. It prefers nodes of this zone, and falls back
// to other zones. A transfer that is still in progress fails and is replaced.
func (c *Core) HandOver(now, deadline time.Time) (op uint64, out Output) {
	if c.transfer != nil {
		c.endTransfer(c.transfer.explain(), &out)
	}
	c.last++
	op, c.transfer = c.last, &transfer{op: c.last, deadline: deadline}
	c.export(&out)
	c.continueTransfer(now, &out)
	return op, out
}

// successors returns the reachable nodes to which this node can hand over its data. others reports
// whether any replica that isn't leaving exists, reachable or not.
func (c *Core) successors() (nodes []membership.Node, others bool) {
	joining := without(c.weak, func(n membership.Node) bool { return !contains(c.greeted, n) })
	staying := without(slices.Concat(c.peers, joining), c.isLeaving)
	others = len(staying) > 0 || slices.ContainsFunc(c.crossZone.nodes, func(n membership.Node) bool { return !c.isAbsent(n) && !c.isLeaving(n) })
	nodes = without(staying, c.isUnreachable)
	if len(nodes) > 0 {
		return nodes, others
	}
	for _, z := range c.crossZone.zones {
		nodes = append(nodes, without(z.Bridges, c.isLeaving)...)
	}
	return nodes, others
}

// continueTransfer sends the next message of a leaving node's data transfer, if one is in progress.
// If the reply to the previous message is overdue, it resends that message to the next eligible
// node.
func (c *Core) continueTransfer(now time.Time, out *Output) {
	h := c.transfer
	if h == nil {
		return
	}
	if h.msg == nil {
		h.msg, h.backoff = c.nextOfTransfer(h), 0
		if h.msg == nil {
			c.endTransfer(h.lost, out)
			return
		}
	}
	nodes, others := c.successors()
	at := slices.Index(nodes, h.target)
	switch {
	case !others:
		c.endTransfer(nil, out)
	case len(nodes) == 0:
		c.endTransfer(errors.New("no other node that has the data is reachable"), out)
	case !now.Before(h.deadline):
		c.endTransfer(h.explain(), out)
	case h.backoff == 0 || at < 0 || !now.Before(h.resend):
		if at < 0 || h.backoff > 0 {
			h.target = nodes[(at+1)%len(nodes)]
		}
		h.backoff += c.cfg.ResendEvery
		h.resend = now.Add(h.backoff)
		out.send(h.target, h.msg)
	}
}

// nextOfTransfer returns the next message of the data transfer h: a Write with values that the
// target has requested, or else the Digests of further keys. It returns nil if nothing is left to
// send.
func (c *Core) nextOfTransfer(h *transfer) Message {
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
	h.receipt = strconv.FormatUint(c.last, 10) + "*" // users' keys can't end with *
	digests := Digests{Parts: transferParts, Keys: []Digest{{Key: h.receipt}}}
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

// wantedByTransfer handles m if it is the reply to digests that this leaving node has sent in order
// to transfer its data. It returns false for an ordinary Want, which the caller must handle.
func (c *Core) wantedByTransfer(now time.Time, from membership.Node, m Want, out *Output) bool {
	if len(m.Keys) == 0 || !strings.HasSuffix(m.Keys[0], "*") {
		return false
	}
	if h := c.transfer; h != nil && h.receipt == m.Keys[0] {
		h.target, h.wanted, h.msg, h.receipt = from, m.Keys[1:], nil, ""
		c.continueTransfer(now, out)
	}
	return true
}

// writtenForTransfer handles m if it acknowledges values that this leaving node has sent in order
// to transfer its data. It returns false for any other Written, which the caller must handle.
func (c *Core) writtenForTransfer(now time.Time, m Written, out *Output) bool {
	h := c.transfer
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
	c.continueTransfer(now, out)
	return true
}

func (c *Core) endTransfer(err error, out *Output) {
	out.Done = append(out.Done, Result{Op: c.transfer.op, Err: err})
	c.transfer = nil
}

// Seal prepares a leaving node for the final transfer of its data. If other replicas remain, later
// changes fail with the error why, because they would not reach those replicas. If this node is the
// last replica, it continues to accept changes, and Seal returns true.
func (c *Core) Seal(why error) (last bool) {
	c.sealed = true
	if _, others := c.successors(); others {
		c.closed = cmp.Or(c.closed, why)
	}
	return c.closed == nil
}

// End tells the core that this node is permanently out of the cluster. Operations that need other
// nodes fail with the error why. Local changes fail too, unless this node was the last replica and
// left gracefully.
func (c *Core) End(now time.Time, why error) (out Output) {
	c.ended = cmp.Or(c.ended, why)
	if !c.sealed || c.closed != nil {
		c.closed = c.ended
	}
	if c.transfer != nil {
		c.endTransfer(why, &out)
	}
	c.checkAll(now, &out)
	return out
}

// Stop tells the core that it will receive no more ticks or results from the store. All pending
// operations fail with the error why.
func (c *Core) Stop(now time.Time, why error) Output {
	c.sealed, c.store.stopped = false, why
	return c.End(now, why)
}
