package host

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/askstats"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/pace"
	"github.com/troupe-go/troupe/internal/base/sendable"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// Table is the routing table: it has a route for each shard. Senders use it on their own
// goroutines.
type Table struct {
	buffer
	routes     []route
	shardOf    func(id string) int // the user's function; nil means a hash
	region     Region
	source     move.Source // of the messages of this node
	counters   counters
	starts     starts
	reads      reads
	visitor    lifecycle.Visitor[actor.PID]
	relief     relief
	pacer      *pace.Pacer   // of passivation
	capacity   *capacity     // nil: any number of entities may run
	store      *checkedStore // nil: the user has given no store
	evictFrom  atomic.Uint32 // the shard at which the search for an entity to evict goes on
	loopLogged atomic.Int64  // when the log has last reported a forwarding loop, in ns
	asks       *askstats.Stats
	failing    failing
	check      sendable.Check // nil outside tests
	// excluded is the reason why this node takes no part; nil if it does.
	excluded atomic.Pointer[error]
}

// route is a shard as its senders see it. The lock guards the route and the entity set of the
// hosted shard. Senders keep it until a message is in a mailbox, so that messages can't
// overtake each other between the look-up and the send. To send a message to another
// node may take a system call: meanwhile, the sender only keeps a read lock on sending, and Hold
// waits for all of those.
type route struct {
	mu           sync.Mutex
	sending      sync.RWMutex // taken after mu
	open         bool         // messages of this node go to the target or the hosted shard
	closed       bool         // messages are dropped
	since        time.Time    // when the first buffered message arrived
	target       actor.PID
	lingerGroups []*entitySet            // of former grants
	local        *entitySet              // nil unless this node hosts the shard
	queue        *forward.Queue[Message] // forwards while the route is open to another node
	delivered    uint64                  // messages that hosted shards have taken for their entities

	former   actor.PID  // the target before the route was held
	passed   int        // unanswered asks of dependents that went to former meanwhile
	deferred *actor.PID // the target of an Open that waits for those answers

	bridge    bridge
	leaseLoss leaseLoss
}

func newTable(sys *actor.System, s Settings, region Region) *Table {
	t := &Table{
		buffer: buffer{sys: sys, name: s.Name, max: int64(s.BufferMax), stopping: stoppingShardsOf(sys)},
		source: move.SourceOf(sys.UID()),
		routes: make([]route, s.Shards), shardOf: s.ShardOf, region: region, asks: askstats.New(s.Name),
	}
	t.stall = backpressure.NewStall(sys.Clock(), forward.StallAfter, t.moved.Load)
	for i := range t.routes {
		r := &t.routes[i]
		r.bridge.room = routeRoom{shares: shares{buffer: &t.buffer}}
		r.queue = t.newQueue(&r.mu, &r.bridge.room)
	}
	t.failing = failing{peers: failover.NewPeers(sys, s.Connection), commands: s.Commands, self: s.Self}
	if s.EntitiesMax > 0 {
		t.capacity = &capacity{max: s.EntitiesMax, counters: &t.counters, shards: map[*home]*shardPermits{}}
	}
	if s.ShardCounts != nil {
		t.store = &checkedStore{sys: sys, name: s.Name, store: s.Store, failing: map[uint32]storeFailure{}}
	}
	t.relief.enabled = s.PassivateAfter > 0 && s.Store == nil
	t.account = access.System(sys).Account
	t.starts.clock, t.pacer = sys.Clock(), pace.New(sys.Clock())
	t.visitor = access.System(sys).Visitor
	t.openGate()
	t.check = access.System(sys).Sendable
	return t
}

// newQueue returns a queue that is used under a lock. Its target runs under the lock too, so that Hold waits for it.
func (t *Table) newQueue(mu *sync.Mutex, room forward.Capacity[Message]) (queue *forward.Queue[Message]) {
	resume := func() {
		mu.Lock()
		defer mu.Unlock()
		queue.Flush()
	}
	queue = forward.New(forward.Config[Message]{
		System: t.sys, Capacity: room, Drop: t.drop, Stall: t.stall, Gauges: &t.gauges, Resume: resume,
	})
	return queue
}

// towards returns the target that forwards buffered messages to the inbox of another node.
func (t *Table) towards(inbox actor.PID) forward.Target[Message] {
	return func(m Message, _ bool) (*actor.Latch, error) {
		m.MayBlock = true
		return Retry(t.Forward(inbox, m))
	}
}

// AskStats returns the figures of the asks that this node sends to the entities.
func (t *Table) AskStats() *askstats.Stats { return t.asks }

// HashShard is the default shard function.
func HashShard(id string, shards int) uint32 { return uint32(xxhash.Sum64String(id) % uint64(shards)) }

// ShardOf returns the shard of an entity. For a given number of shards, it never changes.
func (t *Table) ShardOf(id string) (uint32, error) {
	if err := CheckID(id); err != nil {
		return 0, err
	}
	if t.shardOf == nil {
		return HashShard(id, len(t.routes)), nil
	}
	return t.customShardOf(id)
}

// IsolatedShardOf is ShardOf for callers that the user's function must not end with runtime.Goexit.
// It costs a switch to another goroutine, so it is for once per id, not per message.
func (t *Table) IsolatedShardOf(id string) (uint32, error) {
	if t.shardOf == nil {
		return t.ShardOf(id)
	}
	var shard uint32
	var err error
	if _, returned := callback.Isolate(func() { shard, err = t.ShardOf(id) }); !returned {
		return 0, fmt.Errorf("Config.ShardOf(%.40q) of sharding %q calls runtime.Goexit", id, t.name)
	}
	return shard, err
}

func (t *Table) customShardOf(id string) (_ uint32, err error) {
	defer contain.Panic(func(p *actor.PanicError) {
		err = fmt.Errorf("Config.ShardOf(%.40q) of sharding %q panics: %v", id, t.name, p.Value)
	})
	shard := t.shardOf(id)
	if shard < 0 || shard >= len(t.routes) {
		return 0, fmt.Errorf("Config.ShardOf(%.40q) of sharding %q is %d: want 0 to %d", id, t.name, shard, len(t.routes)-1)
	}
	return uint32(shard), nil
}

// Send sends a message on its way to its entity. It is safe for concurrent use, and blocks only
// for a full mailbox with actor.BlockSender.
func (t *Table) Send(m Message) error {
	shard, err := t.ShardOf(m.ID)
	var none *record
	return t.deliverTo(shard, err, m, &none)
}

// deliverTo is Send for a caller that has the result of ShardOf, and caches the entity's record.
func (t *Table) deliverTo(shard uint32, err error, m Message, at **record) error {
	if t.check != nil {
		t.check("an entity of type "+t.name, m.Msg, m.From)
	}
	if err != nil {
		asker.Refuse(t.sys, t.recipient(m.ID), m.Msg, m.From, actor.DropRefused, &actor.DeadLetterError{Reason: actor.DropRefused, Cause: err})
		return err
	}
	if m.hops == 0 {
		m.sender.Node = t.source
	}
	r := &t.routes[shard]
	r.mu.Lock()
	switch {
	case r.closed:
		r.mu.Unlock()
		return t.drop(m, actor.DropStopped)
	case r.isLocalFor(m.hops):
		if cached := *at; cached == nil || cached.removed || cached.home != &r.local.home {
			*at = r.local.records.get(m.ID)
		}
		if e := *at; e != nil && e.blocksSenders() && m.waitsForRoom() && e.state == active && e.rare.room.IsFull() {
			room := e.rare.room
			r.mu.Unlock()
			return t.deliverWaiting(shard, m, at, room)
		}
		if r.local.policy != nil {
			return r.deliverAndUnlock(m, at)
		}
		err := r.deliver(m, at)
		r.mu.Unlock()
		return err
	case r.open && r.local == nil:
		return t.forwardOpen(shard, m, at)
	}
	return t.awaitHome(shard, m)
}

// awaitHome buffers a message until its shard has a home. The caller holds the lock, and awaitHome releases it.
func (t *Table) awaitHome(shard uint32, m Message) error {
	r := &t.routes[shard]
	if why := t.Excluded(); why != nil {
		r.mu.Unlock()
		return t.Refuse(m, why)
	}
	first := r.queue.Len() == 0
	retry, reason, fits := r.queue.TryPush(m, m.MayBlock)
	if first && fits {
		r.since = t.sys.Clock().Now()
	}
	r.mu.Unlock()
	switch {
	case retry != nil:
		return retryAfter(retry)
	case !fits:
		return t.drop(m, reason)
	case first:
		t.region.WantHome(shard)
	}
	return nil
}

// deliverWaiting waits for room in the mailbox of an entity. It holds no lock meanwhile, so that the
// other entities of the shard get their messages.
func (t *Table) deliverWaiting(shard uint32, m Message, at **record, room lifecycle.MailboxCapacity) error {
	r := &t.routes[shard]
	for since := t.sys.Clock().Now(); ; {
		inTime := room.Await(since)
		r.mu.Lock()
		e := *at
		if r.closed || !r.isLocalFor(m.hops) || e == nil || e.removed || e.home != &r.local.home || e.state != active || !e.blocksSenders() || e.rare.room != room {
			r.mu.Unlock()
			m.AtOnce = true // the entity has stopped or moved; its successor doesn't prolong the wait
			return t.deliverTo(shard, nil, m, at)
		}
		if !inTime || !room.IsFull() {
			return r.deliverAndUnlock(m, at)
		}
		r.mu.Unlock()
	}
}

// isLocalFor reports whether the hosted shard takes a message after so many hops. During a hand-off, the
// messages of this node already wait. Those that other nodes have sent before still belong to this
// owner. The caller holds the lock.
func (r *route) isLocalFor(hops uint8) bool {
	return r.local != nil && !r.local.stopping && (r.open || hops > 0 && r.local.admitted)
}

// deliver passes a message to the hosted shard. The caller holds the lock.
func (r *route) deliver(m Message, at **record) error {
	if h, state := r.local.formerHostOf(m.ID); state == idForwarded {
		return h.forward(m)
	}
	return r.deliverIn(r.local, m, at)
}

// deliverIn passes a message to the hosted shard or a remnant. The caller holds the lock.
func (r *route) deliverIn(s *entitySet, m Message, at **record) (err error) {
	switch m.Msg.(type) {
	case relay.Batch, relay.DurableBatch:
		err = s.deliverBatch(m, at)
	default:
		err = s.deliver(m, at)
	}
	if err == nil {
		r.delivered++
	}
	return err
}

// deliverAndUnlock is deliver for a shard with a policy, which may end the goroutine.
func (r *route) deliverAndUnlock(m Message, at **record) error {
	defer r.mu.Unlock()
	return r.deliver(m, at)
}

// Forward sends a message to the inbox of another node.
func (t *Table) Forward(inbox actor.PID, m Message) error {
	if step := relay.StepOf(m.From); step != nil && step.IsFor(t.name, m.ID) {
		step.Fail(relay.ErrMoved) // the other node couldn't deduplicate the record
		return nil
	}
	if m.hops >= maxHops {
		return t.dropLooping(m)
	}
	msg, carried := wire.Split(m.Msg)
	envelope := carried.On(Envelope{ID: m.ID, Hops: cmp.Or(m.mark, m.hops+1), Sender: t.senderOf(m), Msg: msg})
	if !m.MayBlock {
		return inbox.TellFrom(envelope, m.From)
	}
	return joinRetry(actor.TellOrRetry(inbox, envelope, m.From, true))
}

// dropLooping drops a message that nodes keep forwarding to each other. Homes that are out of date
// don't cause that; nodes that put the entity into different shards do.
func (t *Table) dropLooping(m Message) error {
	err := fmt.Errorf("entity %s/%s: %w: nodes have forwarded the message %d times: give all nodes the same Config.ShardOf, or entities run twice", t.name, m.ID, actor.ErrStopped, m.hops)
	now := t.sys.Clock().Now().UnixNano()
	if last := t.loopLogged.Load(); (last == 0 || now-last >= int64(time.Minute)) && t.loopLogged.CompareAndSwap(last, now) {
		t.sys.Log().Error().Str("sharding", t.name).Err(err).Msg("nodes disagree about the shard of an entity")
	}
	asker.Refuse(t.sys, t.recipient(m.ID), m.Msg, m.From, actor.DropUnreachable, fmt.Errorf("%w: %v", &actor.DeadLetterError{Reason: actor.DropUnreachable}, err))
	return err
}

// Excluded returns why this node takes no part in the sharding; nil if it does.
func (t *Table) Excluded() error {
	if why := t.excluded.Load(); why != nil {
		return *why
	}
	return nil
}

// forwardOpen sends a message along an open route to another node. The caller holds the lock, and forwardOpen
// releases it.
func (t *Table) forwardOpen(shard uint32, m Message, at **record) error {
	r := &t.routes[shard]
	if m.hops > 0 && r.leaseLoss.lasts(t.sys.Clock()) {
		r.mu.Unlock()
		return t.drop(m, actor.DropStopped)
	}
	if r.queue.Len() > 0 || r.bridge.room.holds {
		return t.forwardLater(shard, m, at)
	}
	// The sender of a message from another node can't wait, so the message does.
	passing := m.hops > 0
	m.MayBlock = m.MayBlock || passing
	err := t.forwardUnlocked(r, m)
	if retry, _ := Retry(err); retry == nil || !passing {
		return err
	}
	r.mu.Lock()
	m.MayBlock = false
	if !r.open || r.local != nil {
		r.mu.Unlock()
		return t.deliverTo(shard, nil, m, at)
	}
	return t.forwardPaced(shard, m)
}

// forwardLater sends a message along an open route whose messages wait. The caller holds the lock, and forwardLater releases it.
func (t *Table) forwardLater(shard uint32, m Message, at **record) error {
	r := &t.routes[shard]
	switch {
	case r.bridge.room.allowance != nil && m.copying == uncopied:
		r.mu.Unlock() // a ref in the message may lead to this route
		return t.deliverTo(shard, nil, m.copy(t.sys), at)
	case m.copying == unencodable:
		return t.forwardUnlocked(r, m) // the connection refuses the message with the cause
	}
	return t.forwardPaced(shard, m)
}

// forwardUnlocked releases the lock of the route, and sends a message before Hold can return.
func (t *Table) forwardUnlocked(r *route, m Message) error {
	target, peer := r.target, r.bridge.peer
	r.sending.RLock()
	r.mu.Unlock()
	defer r.sending.RUnlock()
	if !m.From.IsZero() {
		return t.forwardAsk(r, peer, target, m)
	}
	return t.Forward(target, m)
}

// forwardAsk is Forward for a message with a sender. The route keeps an ask of this node if its request is safe to repeat.
func (t *Table) forwardAsk(r *route, peer *failover.Peer, inbox actor.PID, m Message) error {
	if m.hops > 0 {
		return t.Forward(inbox, m)
	}
	kind := t.failing.commands.KindOf(m.Msg)
	if kind == failover.Unsafe {
		return t.Forward(inbox, m)
	}
	kept := r.bridge.kept.Keep(Message{ID: m.ID, Msg: m.Msg, From: m.From, Origin: m.Origin, sender: m.sender}, kind, m.From, peer)
	if kept == nil {
		return t.Forward(inbox, m)
	}
	m.From = kept.Sender()
	return joinRetry(kept.Sent(Retry(t.Forward(inbox, m))))
}

// forwardPaced puts a message behind those that wait for the connection, or for a suspected host. A patient sender waits for the
// connection instead, so that the buffer empties. The caller holds the lock, and forwardPaced releases it.
func (t *Table) forwardPaced(shard uint32, m Message) error {
	r := &t.routes[shard]
	room := &r.bridge.room
	retry, reason, fits := r.queue.TryPush(m, m.MayBlock && !room.holds)
	if !fits && m.MayBlock && room.holds {
		retry = room.allowance.Wait()
	}
	if fits && !r.queue.IsPaced() {
		r.queue.Flush()
	}
	exceedsAllowance := !fits && room.allowance != nil
	r.mu.Unlock()
	switch {
	case retry != nil:
		return retryAfter(retry)
	case exceedsAllowance:
		// The allowance stands in for the connection's buffer, so a sender that pauses for a full
		// connection has to recognise this error too.
		return fmt.Errorf("%w; the entity's host has been silent, and its %w", t.drop(m, reason), actor.ErrBackpressure)
	case !fits:
		return t.drop(m, reason)
	}
	return nil
}

// soon calls f on another goroutine than the caller's, which may hold a lock or write to a connection.
func (t *Table) soon(f func()) { t.sys.Clock().AfterFunc(0, f) }

// IsPacing reports whether buffered messages wait for a connection.
func (t *Table) IsPacing() bool { return t.gauges.Paced.Load() > 0 }
