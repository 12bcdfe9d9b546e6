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
	number   uint64
	deadline time.Time
	level    Level
	key      string
	writing  bool
	purpose  purpose // why a read is made
	// version is the version of the key that must be stored before the operation completes, if the
	// key is durable.
	version uint64
	found   Item     // the value that a read returns
	request *request // request whose replies are awaited; nil until it is sent
	ended   bool
	// mismatches counts how often a read was retried because a peer's digest of the value differed
	// from this node's. It may jump to maxComparisons, which makes the read fetch whole values.
	mismatches int
	// confirming is set during a read's second round, which checks that enough nodes have the value
	// that the first round merged.
	confirming bool
	survivors  bool // survivors is set if a peer still has an element that the write removed; see [Result].
}

// purpose determines what a read waits for, apart from its level.
type purpose uint8

const (
	toAnswer    purpose = iota // see [Core.Query]
	toRepair                   // see [Core.Repair]
	toCatchUp                  // see [Core.CatchUp]
	untilCopied                // see [Core.QueryUntilCopied]
)

// request is a message to all other nodes. It is repeated to those that don't answer, as long
// as operations wait for it.
type request struct {
	number   uint64
	msg      Message // message to send and resend: a Read or a Write
	sent     time.Time
	waiting  []*operation
	open     int               // number of operations that still wait for this request
	answered []membership.Node // peers that have acknowledged the Write or answered the Read
	// sums holds the digest of the whole value that each peer sent in reply to a Read, or 0 if the
	// peer sent none. It is parallel to the field answered.
	sums []uint64
	// For a Read with a fingerprint, compared is the local item whose fingerprint was sent, and
	// version is its version. equal lists the peers that are known to have all changes of that
	// item.
	compared Item
	version  uint64
	equal    []membership.Node
	// ahead is set if a peer's answer to a read showed that it has newer changes than the local
	// value whose digest was sent.
	ahead bool
	// fingerprint is the incremental digest of the local value that a retried read compares with
	// the peers' values. It is set only for large values.
	fingerprint crdt.Fingerprint
}

// Query starts a read of key from as many nodes as level requires, and returns the operation's
// number. When the operation completes, the values of those nodes have been merged into this node's
// value.
func (c *Core) Query(now, deadline time.Time, key string, level Level) (op uint64, out Output) {
	op = c.begin(now, &operation{deadline: deadline, level: level, key: key}, &out)
	return op, out
}

// Repair is like [Core.Query], but only serves to spread this node's value. It doesn't wait for the
// stores of former nodes, so its result may lack their writes.
func (c *Core) Repair(now, deadline time.Time, key string, level Level) (op uint64, out Output) {
	op = c.begin(now, &operation{deadline: deadline, level: level, key: key, purpose: toRepair}, &out)
	return op, out
}

// CatchUp is like [Core.Query], but only merges the values of the other nodes, and has no result. It
// precedes a write, so it waits neither for the stores of former nodes nor for other zones.
func (c *Core) CatchUp(now, deadline time.Time, key string, level Level) (op uint64, out Output) {
	op = c.begin(now, &operation{deadline: deadline, level: level, key: key, purpose: toCatchUp}, &out)
	return op, out
}

// QueryUntilCopied starts the read that replaces a local read while this node isn't [Core.Ready].
// It completes when a majority has answered or this node is ready, whichever happens first.
func (c *Core) QueryUntilCopied(now, deadline time.Time, key string) (op uint64, out Output) {
	op = c.begin(now, &operation{deadline: deadline, level: Level{Majority: true}, key: key, purpose: untilCopied}, &out)
	return op, out
}

// Cancel discards the pending read or write op, without producing a result.
func (c *Core) Cancel(op uint64) {
	if at, ok := slices.BinarySearchFunc(c.ops, op, compareOps); ok {
		c.ops[at].ended = true
		c.detach(c.ops[at])
		c.ops = slices.Delete(c.ops, at, at+1)
	}
}

// begin registers the operation o and returns its number. If o needs other nodes, the next Flush
// sends its request.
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

// request creates a request and attaches the waiting operations to it. The caller must set its
// message and send it.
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

// detach disconnects o from its request. The request is discarded when no operation waits for it
// any more.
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

// ask sends the [Read] or [Write] message of r to each replica in this zone that hasn't answered it
// yet, and records the time for the next resend.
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

// count returns how many nodes have answered o, how many must answer, and how many replicas there
// are. It uses the current membership, which may have changed since o started. Unless the level is
// local, this node counts only if it is Up and, for a read, has finished its initial copy.
func (c *Core) count(o *operation) (have, need, all int) {
	all = len(c.peers)
	if c.up {
		all++
	}
	if o.level.Local() || c.up && (o.writing || c.Ready()) {
		have = 1
	}
	for _, peer := range o.answered() {
		if c.isPeer(peer) {
			have++
		}
	}
	need = o.level.Of(all)
	if c.needsAllStores(o) {
		need = max(need, all)
	}
	return have, need, all
}

// hasStayingMajority reports whether a majority of the nodes that aren't leaving has answered o. It
// is always true if o's level doesn't require a majority. Without this check, one side of a
// partition could acknowledge a write with the votes of leaving nodes, and then be downed by the
// other side.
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
		vote(c.cfg.Self, o.writing || c.Ready())
	}
	for _, peer := range c.peers {
		vote(peer, slices.Contains(o.answered(), peer))
	}
	return all == 0 || votes > all/2
}

// check completes the read or write o if enough nodes have answered for its consistency level, and
// fails o if that is no longer possible. If a read has found differing values, check first starts a
// round that confirms or repairs them.
func (c *Core) check(now time.Time, o *operation, out *Output) {
	have, need, all := c.count(o)
	switch {
	case o.purpose == untilCopied && c.Ready():
		o.found, _, _ = c.Get(o.key)
		c.end(o, c.Incomplete(o.key), out)
	case o.purpose == toCatchUp && !c.zoneCopy.until.IsZero():
		c.end(o, nil, out)
	case !o.level.Local() && (c.ended != nil || !o.writing && c.Incomplete(o.key) != nil):
		c.end(o, c.explain(o), out)
	case all == 0 && !o.level.Local(): // this node doesn't know the others yet
	case c.awaitsAcknowledgement(o), c.awaitsStores(o):
	case have >= need && c.hasStayingMajority(o):
		if o.purpose == toCatchUp {
			c.end(o, nil, out)
			return
		}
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
		c.end(o, fmt.Errorf("%w: the operation needs %d nodes, and there are %d", ErrTooFewNodes, need, all), out)
	}
}

// awaitsAcknowledgement reports whether o, a read or write that needs a majority, must wait because
// this node is new and no existing replica has answered it yet.
//
// Until they hear from new nodes, the existing replicas may assume that those nodes hold no data,
// and leave them out when counting a majority. If o didn't wait, the new and the existing nodes
// could each form a majority, and miss each other's writes.
func (c *Core) awaitsAcknowledgement(o *operation) bool {
	return o.level.Majority && !c.pulled && !c.knownToPeer
}

// Explain returns an error that describes what operation op is still waiting for, or nil if op
// isn't pending.
func (c *Core) Explain(op uint64) error {
	if at, ok := slices.BinarySearchFunc(c.ops, op, compareOps); ok {
		return c.explain(c.ops[at])
	}
	if c.transfer != nil && c.transfer.op == op {
		return c.transfer.explain()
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
	case c.awaitsStores(o):
		why = fmt.Errorf("all nodes had stopped, and only %d of %d are back with their stores; reads of durable keys wait for the others during the first %v",
			c.restart.returned, c.restart.expected, ReturnWithin)
	case have < need:
		why = fmt.Errorf("%d of %d%s", have, need, c.missing(o))
	case !c.hasStayingMajority(o):
		why = errors.New("they are no majority without those that are leaving")
	case c.awaitsAcknowledgement(o):
		why = errors.New("this node is new, and no node that has the data has answered it yet")
	}
	if why != nil {
		return fmt.Errorf("%w: %w", ErrNotEnough, why)
	}
	return c.notStored()
}

// missing returns a suffix for o's error message, which names the peers that haven't answered and
// any local cause.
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
	case !c.Ready():
		text += "; this zone is new, and hasn't copied the data of the other zones yet"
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

// checkAll completes the pending reads and writes that enough nodes have answered for their
// consistency level, and fails those that can no longer reach that level.
func (c *Core) checkAll(now time.Time, out *Output) {
	for _, o := range slices.Clone(c.ops) {
		c.check(now, o, out)
	}
}

// answers returns the pending request that a reply refers to. number is the request's number, and
// from is the reply's sender. It returns nil if the reply must be ignored: the request is finished,
// the sender isn't a peer, or the reply is a duplicate.
func (c *Core) answers(number uint64, from membership.Node) *request {
	at, ok := slices.BinarySearchFunc(c.requests, number, func(r *request, n uint64) int { return cmp.Compare(r.number, n) })
	if !ok || !c.isPeer(from) || slices.Contains(c.requests[at].answered, from) {
		return nil
	}
	return c.requests[at]
}

// write merges the changes in m, which another node has sent, and replies with a [Written] that
// lists any refused changes. If a key is durable, the reply waits until the key is stored.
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
		complete = !requestRetired(from, err, out) && complete
		if complete {
			answer.Refused = append(answer.Refused, Refusal{i.Key, err.Error()})
		}
	}
	if complete { // otherwise withhold the reply, so that the sender repeats the Write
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
