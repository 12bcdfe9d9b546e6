package sharding

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/asker"
	"github.com/troupe-go/troupe/internal/wire"
)

// hopsMax is how often a message may be forwarded by regions that don't host its shard.
// More than two hops mean that regions are wrong about each other.
const hopsMax = 8

// held is a message that waits, or is on its way.
type held struct {
	id   string
	msg  any
	from actor.PID
	hops uint8
}

// table leads from entities to their homes. Senders use it on their own goroutines: they
// look at one slot and send the message on.
type table struct {
	sys   *actor.System
	name  string
	slots []slot
	// waiting counts the messages held in all slots and by all entities; max is its
	// limit.
	waiting atomic.Int64
	max     int64
	// want tells the region that messages wait for a shard.
	want func(shard uint32)
	self func() actor.PID
	// place is the user's function from an id to a shard; nil means a hash.
	place func(id string) int
	// misfit is the reason why this node takes no part; nil if it does.
	misfit atomic.Pointer[error]
	// homes counts how many times messages have waited for a home, and finding is how long
	// that took, in ns.
	homes   atomic.Uint64
	finding atomic.Int64
}

// slot is a shard as its senders see it. The lock guards the slot and the entities of the
// hosted shard. Senders keep it until a message is in a mailbox, so that messages can't
// overtake each other between the look at the slot and the send. To send a message to another
// node may take a system call: meanwhile, the sender only keeps a share of sending, and hold
// waits for all of them.
type slot struct {
	mu      sync.Mutex
	sending sync.RWMutex // taken after mu
	open    bool         // messages of this node go to the target or the hosted shard
	closed  bool         // messages are dropped
	since   time.Time    // when the first of held arrived
	target  actor.PID
	local   *shard // the shard, if this node hosts it
	held    []held
	taken   uint64 // messages that hosted shards have taken for their entities
}

func newTable(sys *actor.System, name string, shards int, bufferMax int) *table {
	return &table{sys: sys, name: name, slots: make([]slot, shards), max: int64(bufferMax)}
}

// shardOf returns the shard of an entity. For a given number of shards, it never changes.
func (t *table) shardOf(id string) (uint32, error) {
	if err := checkID(id); err != nil {
		return 0, err
	}
	if t.place == nil {
		return uint32(xxhash.Sum64String(id) % uint64(len(t.slots))), nil
	}
	return t.placed(id)
}

// placed calls the user's function.
func (t *table) placed(id string) (_ uint32, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("Config.ShardOf(%.40q) of sharding %q panics: %v", id, t.name, p)
		}
	}()
	shard := t.place(id)
	if shard < 0 || shard >= len(t.slots) {
		return 0, fmt.Errorf("Config.ShardOf(%.40q) of sharding %q is %d: want 0 to %d", id, t.name, shard, len(t.slots)-1)
	}
	return uint32(shard), nil
}

// deliver sends a message on its way to its entity. h.hops is the number of regions that
// the message has passed through, 0 for a message of this node. deliver is safe for
// concurrent use and doesn't block.
func (t *table) deliver(h held) error {
	shard, err := t.shardOf(h.id)
	var none *record
	return t.deliverTo(shard, err, h, &none)
}

// deliverTo is deliver for a caller that has the result of shardOf, and remembers the
// entity's record.
func (t *table) deliverTo(shard uint32, err error, h held, at **record) error {
	if err != nil {
		t.sys.Drop(t.entity(h.id), h.msg, h.from, actor.DropRefused)
		return err
	}
	s := &t.slots[shard]
	s.mu.Lock()
	switch {
	case s.closed:
		s.mu.Unlock()
		return t.drop(h, actor.DropStopped)
	case s.local != nil && !s.local.stopping && (s.open || h.hops > 0 && s.local.admitted):
		// During a hand-off, the messages of this node already wait. Those that other
		// nodes have sent before still belong to this owner.
		if r := *at; r == nil || r.stale || r.home != s.local {
			*at = s.local.entities.get(h.id)
		}
		err := s.deliver(h, at)
		s.mu.Unlock()
		return err
	case s.open && s.local == nil:
		target := s.target
		s.sending.RLock()
		s.mu.Unlock()
		defer s.sending.RUnlock()
		return t.forward(target, h)
	}
	if why := t.misfit.Load(); why != nil {
		s.mu.Unlock()
		return t.refuse(h, *why)
	}
	if !t.reserve(len(s.held)) {
		s.mu.Unlock()
		return t.drop(h, actor.DropBufferFull)
	}
	s.held = append(s.held, h)
	first := len(s.held) == 1
	if first {
		s.since = t.sys.Clock().Now()
	}
	s.mu.Unlock()
	if first {
		t.want(shard)
	}
	return nil
}

// deliver passes a message to the hosted shard. The caller holds the lock.
func (s *slot) deliver(h held, at **record) error {
	err := s.local.deliver(h, at)
	if err == nil {
		s.taken++
	}
	return err
}

// reserve makes room for one more message in a queue of the given length. No queue may be
// longer than the room that is left for others, so that a single one can't keep out all
// others.
func (t *table) reserve(queued int) bool {
	if n := t.waiting.Add(1); n > t.max || int64(queued) > t.max-n {
		t.waiting.Add(-1)
		return false
	}
	return true
}

// entity returns the ref that names an entity in a dead letter.
func (t *table) entity(id string) actor.PID { return t.sys.RefAt("", refPrefix(t.name)+escape(id)) }

func (t *table) drop(h held, reason actor.DropReason) error {
	t.sys.Drop(t.entity(h.id), h.msg, h.from, reason)
	if reason == actor.DropBufferFull {
		return fmt.Errorf("entity %s/%s: %w: %d messages wait on this node for shards or entities", t.name, h.id, actor.ErrMailboxFull, t.waiting.Load())
	}
	return fmt.Errorf("entity %s/%s: %w", t.name, h.id, actor.ErrStopped)
}

// refuse drops a message because its entity isn't available, and tells the sender the
// cause if the message is an ask.
func (t *table) refuse(h held, cause error) error {
	err := fmt.Errorf("entity %s/%s: %w", t.name, h.id, cause)
	asker.Refuse(t.sys, t.entity(h.id), h.msg, h.from, actor.DropStopped, err)
	return err
}

// unfit makes the table refuse all messages without a home, including those that wait;
// with nil it ends that.
func (t *table) unfit(why error) {
	if why == nil {
		t.misfit.Store(nil)
		return
	}
	t.misfit.Store(&why)
	for i := range t.slots {
		s := &t.slots[i]
		s.mu.Lock()
		waiting := s.held
		s.held = nil
		s.mu.Unlock()
		t.waiting.Add(-int64(len(waiting)))
		for _, h := range waiting {
			_ = t.refuse(h, why) // the drop is already counted
		}
	}
}

// forward sends a message to the region that hosts its shard.
func (t *table) forward(target actor.PID, h held) error {
	if h.hops >= hopsMax {
		return t.drop(h, actor.DropUnreachable)
	}
	msg, trace := wire.Untrace(h.msg)
	return target.TellFrom(actor.WithTrace(envelope{ID: h.id, Hops: h.hops + 1, Msg: msg}, actor.Trace(trace)), h.from)
}

// hold makes the messages of this node wait from now on. When it returns, all earlier ones
// have been sent.
func (t *table) hold(shard uint32) {
	s := &t.slots[shard]
	s.mu.Lock()
	s.open, s.target = false, actor.PID{}
	s.mu.Unlock()
	s.sending.Lock() // waits for the others
	defer s.sending.Unlock()
}

// lead sends the held messages to the target, or to the hosted shard if the target is
// zero. Later messages follow directly.
func (t *table) lead(shard uint32, target actor.PID) {
	s := &t.slots[shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	here := target.IsZero()
	if s.closed || here && s.local == nil {
		return // the shard has just ended; the region will hear of it
	}
	s.open, s.target = true, target
	if here {
		s.local.admitted = true
	}
	waiting := s.held
	if len(waiting) > 0 {
		t.homes.Add(1)
		t.finding.Add(int64(t.sys.Clock().Now().Sub(s.since)))
	}
	s.held = nil
	t.waiting.Add(-int64(len(waiting)))
	for _, h := range waiting {
		if here {
			r := s.local.entities.get(h.id)
			_ = s.deliver(h, &r) // if dropped, it is already counted
		} else {
			_ = t.forward(target, h)
		}
	}
}

// shut drops all messages for a shard, for good.
func (t *table) shut(shard uint32) {
	s := &t.slots[shard]
	s.mu.Lock()
	s.open, s.closed = false, true
	waiting := s.held
	s.held = nil
	s.mu.Unlock()
	t.release(waiting)
}

// release drops messages that have waited in vain.
func (t *table) release(waiting []held) {
	t.waiting.Add(-int64(len(waiting)))
	for _, h := range waiting {
		_ = t.drop(h, actor.DropStopped)
	}
}

// host puts a shard into its slot. Messages only reach the shard after lead has delivered
// those that have waited for it.
func (t *table) host(sh *shard) {
	s := &t.slots[sh.number]
	s.mu.Lock()
	s.local = sh
	s.mu.Unlock()
}

// quiesce makes messages for a hosted shard wait, because the shard is stopping.
func (t *table) quiesce(shard uint32) *shard {
	s := &t.slots[shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.local != nil {
		s.local.stopping = true
	}
	s.open = false
	return s.local
}

// resume lets a shard continue that was supposed to stop. New messages only reach the
// shard after lead has delivered those that have waited.
func (t *table) resume(number uint32) *shard {
	s := &t.slots[number]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.local != nil {
		s.local.stopping, s.local.admitted = false, false
	}
	return s.local
}

// retire takes a stopped shard out of its slot. The messages that have waited for its
// entities now wait for the shard, in front of later ones.
func (t *table) retire(sh *shard) {
	s := &t.slots[sh.number]
	s.mu.Lock()
	if s.local != sh {
		s.mu.Unlock()
		return
	}
	s.local = nil
	s.open = s.open && !s.target.IsZero()
	waiting := sh.leftovers()
	sh.entities = records{} // refs may remember a record, and with it the shard
	closed := s.closed
	if !closed {
		if len(s.held) == 0 {
			s.since = t.sys.Clock().Now()
		}
		s.held = append(waiting, s.held...)
	}
	s.mu.Unlock()
	if closed {
		t.release(waiting)
	}
}

// wanted reports whether messages wait for the shard.
func (t *table) wanted(shard uint32) bool {
	s := &t.slots[shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.held) > 0
}

// delivered returns how many messages the shards of this node have taken for their entities.
func (t *table) delivered() (n uint64) {
	for i := range t.slots {
		s := &t.slots[i]
		s.mu.Lock()
		n += s.taken
		s.mu.Unlock()
	}
	return n
}

// counts returns the hosted shards with their numbers of entities.
func (t *table) counts() (shards []ShardState) {
	for i := range t.slots {
		s := &t.slots[i]
		s.mu.Lock()
		if s.local != nil {
			shards = append(shards, ShardState{Shard: i, Entities: s.local.entities.len(), Epoch: s.local.epoch, Waits: !s.local.mayRun()})
		}
		s.mu.Unlock()
	}
	return shards
}

// stuck returns the sorted ids of entities on this node that are in the middle of a turn.
// Call it when all entities should have stopped: those that are left can't be stopped.
func (t *table) stuck() (ids []string) {
	for i := range t.slots {
		ids = append(ids, t.stuckIn(uint32(i))...)
	}
	slices.Sort(ids)
	return ids
}

// stuckIn is stuck for one shard.
func (t *table) stuckIn(shard uint32) (ids []string) {
	s := &t.slots[shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.local == nil {
		return nil
	}
	for r := range s.local.entities.all() {
		if _, busy, _ := r.pid.Pending(); busy {
			ids = append(ids, r.id)
		}
	}
	slices.Sort(ids)
	return ids
}

// ids returns the sorted ids of the entities of a hosted shard.
func (t *table) ids(shard uint32) []string {
	s := &t.slots[shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.local == nil {
		return nil
	}
	ids := make([]string, 0, s.local.entities.len())
	for r := range s.local.entities.all() {
		ids = append(ids, r.id)
	}
	slices.Sort(ids)
	return ids
}

// inbox receives messages from the regions of other nodes, on the connection's goroutine.
type inbox struct{ t *table }

// Deliver takes an envelope from another region.
func (i inbox) Deliver(msg any, from actor.PID) error { return i.DeliverTraced(msg, from, "") }

// DeliverTraced takes an envelope whose message has a trace.
func (i inbox) DeliverTraced(msg any, from actor.PID, trace actor.Trace) error {
	e, ok := msg.(envelope)
	if !ok {
		i.t.sys.Drop(i.t.self(), msg, from, actor.DropRefused)
		return fmt.Errorf("region %s: %T is no message of a region", i.t.name, msg)
	}
	return i.t.deliver(held{id: e.ID, msg: actor.WithTrace(e.Msg, trace), from: from, hops: e.Hops})
}

// inboxAt returns the inbox of the region on another node.
func (t *table) inboxAt(n membership.Node) actor.PID {
	return t.sys.RefOf(actor.Location{System: t.sys.Name(), Addr: n.Addr, UID: n.UID, Path: inboxPath(t.name)})
}

const inboxRoot = "/sharding-inbox/"

func inboxPath(name string) string { return inboxRoot + name }
