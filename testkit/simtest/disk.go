package simtest

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// disk is the simulated database that all nodes of a world share. It never loses stored data, but
// calls are subject to latency and outages, and writes can be left in doubt.
type disk struct {
	w            *World
	rng          *rand.Rand
	store        *persistence.Memory
	offsets      projection.Memory
	reminders    reminder.Memory
	leases       *lease.Memory
	diskRecorder *diskRecorder
	// availability counts the outages of the database, in which every call fails.
	availability
	// sent holds the writes that are on their way to the database.
	sent []*write
	// late holds the writes that were reported as in doubt and may still take effect.
	late    []*write
	appends []func(Appended)
	clashes []func(Appended) // callbacks for appends with conflicting sequence numbers
	stats   DiskStats

	// stamps holds the stamp of the newest cluster that has written to the journal, for each owner of
	// a roll. Services that share a world thus don't fence each other.
	stamps map[string]int64

	appended      int             // number of successful appends that contained events
	reminderKinds map[string]bool // kinds of reminders set so far, except saga indexes
}

// DiskStats counts the effects of the database's faults on its callers.
type DiskStats struct {
	// Fenced counts the writes that were refused for an outdated epoch, and Conflicts those refused
	// for a wrong sequence number.
	Fenced, Conflicts int
	// Unavailable counts the writes that failed because of an outage.
	Unavailable int
	// Applied, Lost and Late count writes in doubt: those that took effect, those that
	// didn't, and those still in flight when the caller gave up.
	Applied, Lost, Late int
}

// DiskStats returns the effects of the database's faults so far.
func (w *World) DiskStats() DiskStats { return w.disk.stats }

// write is a pending write to the simulated database.
type write struct {
	proc   *process
	id     string
	label  string
	entry  *entry
	action func() error
	done   bool
	err    error
}

// Appended describes an append or a claim that has taken effect in the simulated journal; see
// [World.OnAppend].
type Appended struct {
	// Node is the node that made the write, and UID identifies its process.
	Node *Node
	UID  uint64
	// ID, Epoch and Events are the arguments of the append; a claim has no
	// events.
	ID     string
	Epoch  actor.Epoch
	Events []persistence.Event
}

func newDisk(w *World) *disk {
	return &disk{availability: availability{name: columnDatabase}, w: w, rng: w.Rand("disk"), store: persistence.NewMemory(), leases: lease.NewMemory(), diskRecorder: newDiskRecorder(w),
		reminderKinds: map[string]bool{}, stamps: map[string]int64{}}
}

// OnAppend calls f for every append and claim, at the moment when it takes effect.
func (w *World) OnAppend(f func(Appended)) { w.disk.appends = append(w.disk.appends, f) }

func (d *disk) tell(a Appended) {
	if owner := a.Node.storeOwner; owner != "" {
		d.stamps[owner] = max(d.stamps[owner], int64(a.Epoch.Cluster))
	}
	if len(a.Events) > 0 {
		d.appended++
	}
	for _, f := range d.appends {
		f(a)
	}
}

// Stored returns the in-memory journal behind the simulated database. Scripts and checkers can use
// it to access the data without latency or faults.
func (w *World) Stored() *persistence.Memory { return w.disk.store }

// Store gives one process of a node access to the database: it is a [persistence.Journal], a
// [persistence.ReadJournal] and a [persistence.SnapshotStore].
type Store struct {
	d *disk
	p *process
}

// Store returns the world's database for the node's current process.
func (n *Node) Store() *Store { return &Store{d: n.w.disk, p: n.running()} }

var (
	_ persistence.Journal       = (*Store)(nil)
	_ persistence.SnapshotStore = (*Store)(nil)
	_ persistence.ReadJournal   = (*Store)(nil)
	_ persistence.Submitter     = (*Store)(nil)
)

// sleep blocks the caller for a random database latency, or until it notices that ctx is done.
func (s *Store) sleep(ctx context.Context, label string) error {
	g := &actor.Latch{}
	s.d.w.after(s.d.latency(), kindDisk, label, s.p.uid, func() { g.Open() })
	s.watch(ctx, g, firstContextPoll)
	s.p.Wait(g)
	return ctx.Err()
}

// A slow database call polls its context, first after firstContextPoll and then every
// nextContextPoll. A notification by the context would arrive on another goroutine, which would
// make the run nondeterministic.
const (
	firstContextPoll = time.Second
	nextContextPoll  = 200 * time.Millisecond
)

// watch polls ctx, starting after the given delay, and opens g once ctx is done.
func (s *Store) watch(ctx context.Context, g *actor.Latch, after time.Duration) {
	s.d.w.after(after, kindDisk, "look at the context", s.p.uid, func() {
		switch {
		case g.IsOpen() || s.p.dead:
		case ctx.Err() != nil:
			g.Open()
		default:
			s.watch(ctx, g, nextContextPoll)
		}
	})
}

func (d *disk) latency() time.Duration {
	base := float64(d.w.swarm.DiskLatency)
	t := time.Duration(base * (0.5 + d.rng.ExpFloat64()))
	if d.rng.Float64() < d.w.swarm.DiskSlow {
		t += time.Duration(d.rng.Int64N(int64(2 * time.Second)))
	}
	return min(t, 5*time.Second)
}

// do sends a write to the simulated database, and blocks until the result arrives or ctx is done.
// action performs the write, label names it in errors and traces, and e is its timeline entry, or
// nil.
func (s *Store) do(ctx context.Context, label, id string, e *entry, action func() error) error {
	if err := ctx.Err(); err != nil {
		if e != nil {
			e.lost = true
			e.abandon(ctx, "NOT stored: the caller had given up")
		}
		return fmt.Errorf("%s: %w", label, err)
	}
	g := &actor.Latch{}
	result := fmt.Errorf("%s: %w: the caller gave up", label, persistence.ErrInDoubt)
	s.send(label, id, e, action, func(err error) {
		if !g.IsOpen() {
			result = err
			g.Open()
		}
	})
	s.watch(ctx, g, firstContextPoll)
	s.p.Wait(g)
	return result
}

// send starts a write to the simulated database without blocking. action performs the write when it
// arrives, unless a fault prevents that. done receives the result, but may never be called if the
// process dies.
func (s *Store) send(label, id string, e *entry, action func() error, done func(error)) {
	d := s.d
	m := &write{proc: s.p, id: id, label: label, entry: e, action: action}
	answer := func(err error, after time.Duration) {
		d.w.after(after, kindDisk, label+" answered", s.p.uid, func() {
			if e != nil {
				e.done = d.w.Elapsed()
			}
			done(err)
		})
	}
	d.sent = append(d.sent, m)
	out, back := d.latency()/2, d.latency()/2
	fate := d.fate(label)
	d.w.after(out, kindDisk, label, s.p.uid, func() {
		d.sent = slices.DeleteFunc(d.sent, func(o *write) bool { return o == m })
		switch {
		case m.done: // a later claim has already applied this write
			answer(m.err, back)
		case s.p.dead && d.rng.IntN(2) == 0:
			if e != nil {
				e.lost = true
				e.outlive(s.p, "NOT stored: the process died")
			}
		case d.isDown():
			d.stats.Unavailable++
			e.lose("NOT stored: the database is unavailable")
			answer(fmt.Errorf("%s: %w: a window of unavailability", label, persistence.ErrUnavailable), back)
		case fate == fateNone:
			m.apply(d)
			answer(m.err, back)
		default:
			d.inDoubt(m, fate)
			answer(fmt.Errorf("%s: %w: the connection to the database broke", label, persistence.ErrInDoubt), back)
		}
	})
}

// fate randomly decides whether a write completes normally or is left in doubt: with its reply
// lost, its request lost, or its effect delayed.
func (d *disk) fate(label string) fate {
	chance := d.w.swarm.DiskDoubt
	doubt, drawn := d.rng.Float64() < chance, fateAnswerLost+fate(d.rng.IntN(3))
	if chance <= 0 {
		return fateNone
	}
	if !doubt {
		drawn = fateNone
	}
	return d.w.decide(d.w.identify(label), drawn)
}

// diskLateDefault is the default of [Swarm.DiskLate]: the longest delay before a write that is in
// doubt takes effect.
const diskLateDefault = 3 * time.Second

// inDoubt handles a write whose caller won't learn the outcome. Depending on f, it applies m
// immediately, later or never.
func (d *disk) inDoubt(m *write, f fate) {
	switch f {
	case fateAnswerLost:
		d.stats.Applied++
		m.entry.warn("the database's answer was lost")
		m.apply(d)
	case fateRequestLost:
		d.stats.Lost++
		m.entry.lose("NOT stored: the write was lost")
		m.done = true
	default:
		d.stats.Late++
		m.entry.warn("the writer got an error, and the write was delayed")
		d.late = append(d.late, m)
		late := d.w.swarm.DiskLate
		if late <= 0 {
			late = diskLateDefault
		}
		d.w.after(time.Duration(d.rng.Int64N(int64(late))), kindDisk, m.label+" late", m.proc.uid, func() { d.settle(m) })
	}
}

func (m *write) apply(d *disk) {
	if !m.done {
		m.done = true
		m.err = m.action()
		m.entry.applied(m.err)
		switch {
		case errors.Is(m.err, persistence.ErrFenced):
			d.stats.Fenced++
		case errors.Is(m.err, persistence.ErrConflict):
			d.stats.Conflicts++
		}
	}
}

func (d *disk) settle(m *write) {
	m.apply(d)
	d.late = slices.DeleteFunc(d.late, func(o *write) bool { return o == m })
}

// decide resolves all outstanding writes of p for id, so that none of them takes effect after a new
// claim by p. Writes in transit are applied. Delayed writes that are in doubt are applied or
// dropped at random.
func (d *disk) decide(p *process, id string) {
	for _, m := range d.sent {
		if m.proc == p && m.id == id {
			m.apply(d)
		}
	}
	for _, m := range slices.Clone(d.late) {
		if m.proc != p || m.id != id {
			continue
		}
		if d.rng.IntN(2) == 0 {
			m.entry.lose("NOT stored")
			m.done = true
		}
		d.settle(m)
	}
}

// Claim implements [persistence.Journal].
func (s *Store) Claim(ctx context.Context, id string, epoch actor.Epoch) (highest uint64, err error) {
	node, uid := s.p.node, s.p.uid
	err = s.do(ctx, "claim "+id, id, nil, func() (err error) {
		s.d.decide(s.p, id)
		highest, err = s.d.store.Claim(context.Background(), id, epoch)
		if err == nil {
			s.d.tell(Appended{Node: node, UID: uid, ID: id, Epoch: epoch})
			s.d.diskRecorder.claimed(s.p, id, highest)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	return highest, nil
}

// Append implements [persistence.Journal].
func (s *Store) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	return s.do(ctx, "append "+id, id, s.d.diskRecorder.appending(s.p, id, events), s.appending(id, epoch, events))
}

// Submit implements [persistence.Submitter]. It randomly refuses some calls, as a store with a full
// queue would.
func (s *Store) Submit(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event, done func(error)) bool {
	if ctx.Err() != nil || s.d.rng.Float64() < submitRefused {
		return false
	}
	s.send("append "+id, id, s.d.diskRecorder.appending(s.p, id, events), s.appending(id, epoch, events), func(err error) { s.p.Go(func() { done(err) }) })
	return true
}

// submitRefused is the probability that Submit refuses an append, so that the caller has to fall
// back to Append.
const submitRefused = 0.1

// appending returns a function that applies an append to the journal and notifies the checkers.
func (s *Store) appending(id string, epoch actor.Epoch, events []persistence.Event) func() error {
	node, uid := s.p.node, s.p.uid
	events = slices.Clone(events)
	return func() error {
		a := Appended{Node: node, UID: uid, ID: id, Epoch: epoch, Events: events}
		err := s.d.store.Append(context.Background(), id, epoch, events)
		switch {
		case err == nil:
			s.d.tell(a)
		case errors.Is(err, persistence.ErrConflict) && !s.p.dead:
			for _, f := range s.d.clashes {
				f(a)
			}
		}
		return err
	}
}

// DeleteTo implements [persistence.Journal].
func (s *Store) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	return s.do(ctx, "delete "+id, id, nil, func() error {
		return s.d.store.DeleteTo(context.WithoutCancel(ctx), id, epoch, seq)
	})
}

// read simulates the round trip of a database read. It blocks for a random latency, and returns an
// error if ctx is done or the database is unavailable.
func (s *Store) read(ctx context.Context, label string) error {
	if err := s.sleep(ctx, label); err != nil {
		return fmt.Errorf("%s: %w", label, err)
	}
	if s.d.isDown() {
		return fmt.Errorf("%s: %w: a window of unavailability", label, persistence.ErrUnavailable)
	}
	return nil
}

// Replay implements [persistence.EventReader].
func (s *Store) Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		if err := s.read(ctx, "replay "+id); err != nil {
			yield(persistence.Event{}, err)
			return
		}
		breakOff(s.d, "replay "+id, s.d.store.Replay(context.Background(), id, fromSeq, toSeq), yield)
	}
}

// breakOff passes the results of all to yield. At each item, it aborts the read with an error with
// the probability [Swarm.DiskBreak].
func breakOff[T any](d *disk, label string, all iter.Seq2[T, error], yield func(T, error) bool) {
	for v, err := range all {
		if err == nil && d.rng.Float64() < d.w.swarm.DiskBreak {
			var none T
			v, err = none, fmt.Errorf("%s: %w: the read broke off", label, persistence.ErrUnavailable)
		}
		if !yield(v, err) || err != nil {
			return
		}
	}
}

// Events implements [persistence.ReadJournal].
func (s *Store) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		if err := s.read(ctx, "events"); err != nil {
			yield(persistence.Envelope{}, err)
			return
		}
		s.d.diskRecorder.reading(s.p, func(yield func(persistence.Envelope, error) bool) {
			breakOff(s.d, "events", s.d.store.Events(context.WithoutCancel(ctx), f, after), yield)
		})(yield)
	}
}

// OffsetOf implements [persistence.ReadJournal].
func (s *Store) OffsetOf(ctx context.Context, id string, seq uint64) (persistence.Offset, error) {
	if err := s.read(ctx, "offset "+id); err != nil {
		return persistence.Offset{}, err
	}
	return s.d.store.OffsetOf(context.Background(), id, seq)
}

// Transact runs f atomically when the request reaches the simulated database. Use it to simulate
// writes to your own tables. It is subject to the same faults as an append: if the error wraps
// persistence.ErrInDoubt, f may have run, may run later, or may never run.
func (s *Store) Transact(ctx context.Context, table string, f func() error) error {
	label := "write to " + table
	return s.do(ctx, label, table, s.d.diskRecorder.writing(s.p, "", func() string { return label }), f)
}

// HighestSeq implements [persistence.EventReader].
func (s *Store) HighestSeq(ctx context.Context, id string) (uint64, error) {
	if err := s.read(ctx, "highest "+id); err != nil {
		return 0, err
	}
	return s.d.store.HighestSeq(context.Background(), id)
}

// SaveSnapshot implements [persistence.SnapshotStore].
func (s *Store) SaveSnapshot(ctx context.Context, snapshot persistence.Snapshot) error {
	return s.do(ctx, "snapshot "+snapshot.PersistenceID, snapshot.PersistenceID, nil, func() error {
		return s.d.store.SaveSnapshot(context.Background(), snapshot)
	})
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (s *Store) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (persistence.Snapshot, error) {
	if err := s.read(ctx, "load "+id); err != nil {
		return persistence.Snapshot{}, err
	}
	return s.d.store.LoadSnapshot(context.Background(), id, toSeq)
}

// DeleteSnapshots implements [persistence.SnapshotStore].
func (s *Store) DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	return s.do(ctx, "prune "+id, id, nil, func() error {
		return s.d.store.DeleteSnapshots(context.Background(), id, fromSeq, toSeq)
	})
}
