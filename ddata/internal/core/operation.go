package core

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// operation is a read or a write that waits for other nodes. If a read finds different
// values, it becomes a write, because enough nodes must have the result before it is
// returned.
type operation struct {
	number     uint64
	deadline   time.Time
	level      Level
	key        string
	writing    bool
	version    uint64   // of the key; if it is durable, the operation waits until this is stored
	found      Item     // the value that a read returns
	request    *request // nil: not sent yet
	ended      bool
	mismatches int  // how often a read has been told that the fingerprints differ
	confirming bool // a read has merged the values of enough nodes, and checks that enough nodes have the result
	survivors  bool // see [Result]
}

// request is a message to all other nodes. It is repeated to those that don't answer, as long
// as operations wait for it.
type request struct {
	number   uint64
	msg      Message // a Read; or a Write with all changes since the last Flush
	sent     time.Time
	waiting  []*operation
	open     int               // how many of them haven't ended
	answered []membership.Node // nodes that have stored the changes, or have sent their value
	sums     []uint64          // digests of the values they sent, in the order of answered
	// A Read with a fingerprint has the value that it compares, its version, and the nodes that have all its changes.
	compared    Item
	version     uint64
	equal       []membership.Node
	ahead       bool             // some of these nodes have further changes
	fingerprint crdt.Fingerprint // of the value, if that is large
}

// Query begins a read of a key from as many nodes as the level requires. When it has ended,
// their values are merged into this node's.
func (c *Core) Query(now, deadline time.Time, key string, level Level) (op uint64, out Output) {
	op = c.begin(now, &operation{deadline: deadline, level: level, key: key}, &out)
	return op, out
}

// Cancel ends a read or a write whose caller no longer waits.
func (c *Core) Cancel(op uint64) {
	if at, ok := slices.BinarySearchFunc(c.ops, op, compareOps); ok {
		c.ops[at].ended = true
		c.detach(c.ops[at])
		c.ops = slices.Delete(c.ops, at, at+1)
	}
}

// begin begins an operation. If it needs other nodes, Flush asks them.
func (c *Core) begin(now time.Time, o *operation, out *Output) uint64 {
	c.last++
	o.number = c.last
	c.ops = append(c.ops, o)
	c.check(now, o, out)
	if !o.ended && !o.level.Local() {
		c.unsent = append(c.unsent, o)
	}
	return o.number
}

// request adds a request for which operations wait. The caller sets its message and sends it.
func (c *Core) request(waiting ...*operation) *request {
	c.last++
	r := &request{number: c.last, waiting: waiting, open: len(waiting)}
	for _, o := range waiting {
		c.detach(o)
		o.request = r
	}
	c.requests = append(c.requests, r)
	return r
}

// detach takes an operation out of its request, which ends with the last one.
func (c *Core) detach(o *operation) {
	r := o.request
	o.request = nil
	if r == nil {
		return
	}
	r.open--
	if r.open == 0 {
		c.requests = slices.DeleteFunc(c.requests, func(other *request) bool { return other == r })
	}
}

// ask sends a request to all nodes that haven't answered.
func (c *Core) ask(now time.Time, r *request, out *Output) {
	r.sent = now
	for _, peer := range c.peers {
		if !slices.Contains(r.answered, peer) {
			out.send(peer, r.msg)
		}
	}
}

func (o *operation) answered() []membership.Node {
	if o.request == nil {
		return nil
	}
	return o.request.answered
}

// count returns how many nodes have answered, how many must, and how many there are. Nodes
// may come and go in the meantime. This node only counts when it is up, and for a read, when
// it has the data of those that were there before it.
func (c *Core) count(o *operation) (have, need, all int) {
	all = len(c.peers)
	if c.up {
		all++
	}
	if o.level.Local() || c.up && (o.writing || c.pulled) {
		have = 1
	}
	for _, peer := range o.answered() {
		if c.isPeer(peer) {
			have++
		}
	}
	return have, o.level.Of(all), all
}

// hasStayingMajority reports whether a majority of the nodes that aren't leaving has answered, too.
// Otherwise, of the two sides of a partition, one might acknowledge changes with the votes of
// nodes that leave, and then be declared dead by the other.
func (c *Core) hasStayingMajority(o *operation) bool {
	if !o.level.Majority {
		return true
	}
	votes, all := 0, 0
	vote := func(n membership.Node, answered bool) {
		if c.isLeaving(n) {
			return
		}
		all++
		if answered {
			votes++
		}
	}
	if c.up {
		vote(c.cfg.Self, o.writing || c.pulled)
	}
	for _, peer := range c.peers {
		vote(peer, slices.Contains(o.answered(), peer))
	}
	return all == 0 || votes > all/2
}

// check ends an operation that has reached its level, or no longer can.
func (c *Core) check(now time.Time, o *operation, out *Output) {
	have, need, all := c.count(o)
	switch {
	case !o.level.Local() && (c.ended != nil || !o.writing && c.Incomplete(o.key) != nil):
		c.end(o, c.explain(o), out)
	case all == 0 && !o.level.Local(): // this node doesn't know the others yet
	case c.awaitsAdmission(o):
	case have >= need && c.hasStayingMajority(o):
		if o.needsConfirmation() {
			o.confirming = true
			c.read(now, o, out)
			return
		}
		if !o.writing && c.disagree(o) {
			c.repair(now, o, out)
			return
		}
		if r := o.request; o.version == 0 && r != nil && r.allEqual() { // this node's value may be newer by now
			o.found, o.version = r.compared, r.version
		} else if o.version == 0 {
			o.found, _, _ = c.Get(o.key)
			o.version = c.version(o.key)
		}
		if c.isStored(o.key, o.version) {
			c.end(o, nil, out)
		} else if c.store.stopped != nil {
			c.end(o, fmt.Errorf("%w: %w", ErrNotStored, c.store.stopped), out)
		}
	case need > all:
		c.end(o, fmt.Errorf("%w: it takes %d, and there are %d", ErrTooFewNodes, need, all), out)
	}
}

// awaitsAdmission reports whether an operation needs a majority, but no node that has the data is known to
// count this one. Until then, those nodes may take the new ones for absent, and be a majority without them.
func (c *Core) awaitsAdmission(o *operation) bool {
	return o.level.Majority && !c.pulled && !c.admitted
}

// Explain returns why an operation hasn't ended yet, or nil if it has.
func (c *Core) Explain(op uint64) error {
	if at, ok := slices.BinarySearchFunc(c.ops, op, compareOps); ok {
		return c.explain(c.ops[at])
	}
	if c.handOver != nil && c.handOver.op == op {
		return c.handOver.explain()
	}
	return nil
}

func (c *Core) explain(o *operation) error {
	have, need, all := c.count(o)
	var why error
	switch {
	case o.level.Local():
	case c.ended != nil:
		why = c.ended
	case !o.writing && c.Incomplete(o.key) != nil:
		why = c.Incomplete(o.key)
	case all == 0:
		why = ErrNotJoined
	case have < need:
		why = fmt.Errorf("%d of %d%s", have, need, c.missing(o))
	case !c.hasStayingMajority(o):
		why = errors.New("they are no majority without those that are leaving")
	case c.awaitsAdmission(o):
		why = errors.New("this node is new, and no node that has the data has answered it yet")
	}
	if why != nil {
		return fmt.Errorf("%w: %w", ErrNotEnough, why)
	}
	return c.notStored()
}

func (c *Core) missing(o *operation) (text string) {
	const most = 5
	silent := without(c.peers, func(n membership.Node) bool { return slices.Contains(o.answered(), n) })
	for _, n := range silent[:min(len(silent), most)] {
		if c.isUnreachable(n) {
			text += "; " + n.Addr + " is unreachable"
		} else {
			text += "; no answer from " + n.Addr
		}
	}
	switch e, ok := c.entries.Get(o.key); {
	case !c.up:
		text += "; this node isn't up yet"
	case !c.pulled:
		text += "; this node hasn't copied the data yet"
	case ok && c.checkFits(e) != nil:
		text += "; " + c.checkFits(e).Error()
	case c.durable(o.key) && c.store.failure != nil:
		text += "; the store fails: " + c.store.failure.Error()
	}
	return text
}

func (c *Core) end(o *operation, err error, out *Output) {
	c.Cancel(o.number)
	out.Done = append(out.Done, Result{o.number, err, o.found, o.survivors})
}

// checkAll ends the operations that have reached their level, or no longer can.
func (c *Core) checkAll(now time.Time, out *Output) {
	for _, o := range slices.Clone(c.ops) {
		c.check(now, o, out)
	}
}

// answers returns the request that a node answers, or nil if that is no longer needed.
func (c *Core) answers(number uint64, from membership.Node) *request {
	at, ok := slices.BinarySearchFunc(c.requests, number, func(r *request, n uint64) int { return cmp.Compare(r.number, n) })
	if !ok || !c.isPeer(from) || slices.Contains(c.requests[at].answered, from) {
		return nil
	}
	return c.requests[at]
}

// write merges changes of another node, and acknowledges them.
func (c *Core) write(now time.Time, from membership.Node, m Write, out *Output) {
	answer, complete := Written{Request: m.Request}, true
	for _, i := range m.Items {
		err := c.mergeRemote(now, from, i, out)
		if err == nil {
			err = c.overruled(from, i, out)
		}
		if err == nil {
			if e, ok := c.entries.Get(i.Key); ok && crdt.Survives(e.Value, i.Value) {
				answer.Survivors = append(answer.Survivors, i.Key)
			}
			continue
		}
		complete = complete && !requestRetired(from, err, out)
		if complete {
			answer.Refused = append(answer.Refused, Refusal{i.Key, err.Error()})
		}
	}
	if complete { // else they will be sent again
		c.reply(from, m.Items, answer, out)
	}
}

func (c *Core) written(now time.Time, from membership.Node, m Written, out *Output) {
	r := c.answers(m.Request, from)
	if r == nil || !r.waiting[0].writing {
		return
	}
	r.answered = append(r.answered, from)
	for _, o := range r.waiting {
		at := slices.IndexFunc(m.Refused, func(x Refusal) bool { return x.Key == o.key })
		switch {
		case o.ended:
		case at >= 0 && m.Refused[at].Why == ErrDeleted.Error():
			c.end(o, ErrDeleted, out)
		case at >= 0:
			c.end(o, fmt.Errorf("%s: %s", from.Addr, m.Refused[at].Why), out)
		default:
			o.survivors = o.survivors || slices.Contains(m.Survivors, o.key)
			c.check(now, o, out)
		}
	}
}
