package core_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/short"
)

var errFailed = errors.New("failed")

// world models the environment of a core: the journal, the receivers, and the operations in flight.
type world struct {
	t      *testing.T
	random *rand.Rand
	limits core.Limits
	now    time.Time
	core   *core.Core

	journal []*outbox.Posted // the message with index i has the commit i+1
	read    int
	saved   outbox.Offset
	listed  map[string]bool
	queues  map[string]*storedQueue
	decided map[string]int // the commit of each receiver's last decision

	stuck, silent map[string]bool // receivers that fail, and that answer only after 15 s
	faults        float64
	pending       []operation
}

type storedQueue struct {
	messages []*outbox.Posted
	done     int
}

// operation is an effect in flight. run lets it take effect, and returns its answer.
type operation struct {
	due time.Time
	run func() core.Input
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1000, 0),
		limits: core.Limits{
			Window: 32, WindowBytes: 1 << 20, Batch: 3, BatchBytes: 1 << 20, Write: 5, WriteBytes: 1 << 20, Batches: 3, ParkedBatches: 2, Writes: 2,
			Listed: 4, Busy: 2, SlowAfter: time.Second, ParkAfter: 10 * time.Second, SaveEvery: time.Second,
		},
		listed: map[string]bool{}, queues: map[string]*storedQueue{}, decided: map[string]int{}, stuck: map[string]bool{}, silent: map[string]bool{},
	}
	w.restart()
	return w
}

func address(id string) outbox.Address { return outbox.Address{Type: "receiver", ID: id} }

// restart replaces the core. Operations in flight may still take effect before that.
func (w *world) restart() {
	for _, o := range w.pending {
		if w.random.IntN(2) == 0 {
			o.run()
		}
	}
	start := core.Start{Done: w.saved}
	for _, id := range slices.Sorted(maps.Keys(w.listed)) {
		start.Listed = append(start.Listed, address(id))
	}
	w.core, w.pending, w.read = core.New(w.limits, start), nil, int(w.saved.Commit)
	w.step(core.Tick{})
}

func (w *world) post(to string) {
	commit := uint64(len(w.journal) + 1)
	m := &outbox.Posted{From: outbox.Address{Type: "sender", ID: "one"}, Seq: commit, Time: w.now, Offset: outbox.Offset{Commit: commit}}
	m.To = address(to)
	w.journal = append(w.journal, m)
}

func (w *world) fails() bool { return w.random.Float64() < w.faults }

func (w *world) queue(id string) *storedQueue {
	if w.queues[id] == nil {
		w.queues[id] = &storedQueue{}
	}
	return w.queues[id]
}

func (q *storedQueue) extent() core.Extent {
	return core.Extent{Done: uint64(q.done), Last: uint64(len(q.messages))}
}

func (w *world) step(in core.Input) {
	for _, effect := range w.core.Step(w.now, in) {
		delay := time.Duration(w.random.IntN(20)) * time.Millisecond
		var run func() core.Input
		switch e := effect.(type) {
		case core.Send:
			run = func() core.Input { return w.send(e) }
			if w.silent[e.To.ID] {
				delay = 15 * time.Second
			}
		case core.Park:
			run = func() core.Input { return w.park(e) }
		case core.Save:
			run = func() core.Input { return w.save(e) }
		case core.Pause:
			delay, run = 500*time.Millisecond, func() core.Input { return e.Due }
		default:
			continue
		}
		w.pending = append(w.pending, operation{w.now.Add(delay), run})
	}
}

func (w *world) send(s core.Send) core.Input {
	id, sent := s.To.ID, core.Sent{To: s.To}
	messages, q := s.Messages, w.queue(id)
	if messages == nil {
		messages = q.messages[q.done:min(q.done+s.Most, len(q.messages))]
		sent.Parked = new(q.extent())
	}
	for _, m := range messages {
		if w.stuck[id] || w.silent[id] || w.fails() {
			sent.Err = errFailed
			break
		}
		w.decide(m)
		sent.Decided, sent.Through = sent.Decided+1, sent.Through.Max(m.Offset)
	}
	if w.fails() { // the answer is lost
		return core.Sent{To: s.To, Err: errFailed}
	}
	if s.Messages == nil {
		q.done += sent.Decided
		sent.Parked = new(q.extent())
	}
	return sent
}

// decide simulates a receiver, and checks that it never skips a message.
func (w *world) decide(m *outbox.Posted) {
	last, commit := w.decided[m.To.ID], int(m.Offset.Commit)
	if commit <= last {
		return
	}
	skips := slices.ContainsFunc(w.journal[last:commit-1], func(earlier *outbox.Posted) bool { return earlier.To == m.To })
	require.False(w.t, skips, "message %d overtakes another", commit)
	w.decided[m.To.ID] = commit
}

func (w *world) park(p core.Park) core.Input {
	q, parked := w.queue(p.To.ID), core.Parked{To: p.To, Through: p.Messages[len(p.Messages)-1].Offset}
	if w.fails() {
		parked.Err = errFailed
		return parked
	}
	for _, m := range p.Messages {
		if q.done == len(q.messages) || m.Offset.After(q.messages[len(q.messages)-1].Offset) {
			q.messages = append(q.messages, m)
		}
	}
	parked.Extent = q.extent()
	if w.fails() {
		parked.Err = errFailed
	}
	return parked
}

func (w *world) save(s core.Save) core.Input {
	if w.fails() {
		return core.Saved{Err: errFailed}
	}
	for _, l := range s.Listings {
		w.listed[l.Receiver.ID] = true
		if !l.Listed {
			delete(w.listed, l.Receiver.ID)
		}
	}
	w.saved = s.Done
	if w.fails() {
		return core.Saved{Err: errFailed}
	}
	return core.Saved{}
}

// isSafe reports whether a message may be deleted from its sender's history.
func (w *world) isSafe(m *outbox.Posted) bool {
	id := m.To.ID
	if int(m.Offset.Commit) <= w.decided[id] {
		return true
	}
	q := w.queue(id)
	return w.listed[id] && slices.Contains(q.messages[q.done:], m)
}

// run advances the time, and checks every 50 ms that the core releases no message too early.
func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(50 * time.Millisecond) {
		if w.read < len(w.journal) && w.core.HasCapacity() {
			from := w.read
			w.read = min(w.read+4, len(w.journal))
			w.step(core.Read{Messages: w.journal[from:w.read], Reached: outbox.Offset{Commit: uint64(w.read)}})
		}
		if w.core.NeedsTick() {
			w.step(core.Tick{})
		}
		due := slices.DeleteFunc(slices.Clone(w.pending), func(o operation) bool { return o.due.After(w.now) })
		w.pending = slices.DeleteFunc(w.pending, func(o operation) bool { return !o.due.After(w.now) })
		for _, i := range w.random.Perm(len(due)) {
			w.step(due[i].run())
		}
		w.check()
	}
}

func (w *world) check() {
	if i := slices.IndexFunc(w.journal[:w.read], func(m *outbox.Posted) bool { return !w.isSafe(m) }); i >= 0 {
		if !w.core.Needs("one", uint64(i+1)) || int(w.saved.Commit) > i {
			w.t.Fatalf("message %d is neither decided nor parked, but its sender may delete it, or the progress is %v", i+1, w.saved)
		}
	}
	if len(w.listed) > w.limits.Listed {
		w.t.Fatalf("%d receivers are listed", len(w.listed))
	}
}

func (w *world) requireDrained() {
	for _, m := range w.journal {
		require.GreaterOrEqual(w.t, w.decided[m.To.ID], int(m.Offset.Commit))
	}
	require.EqualValues(w.t, len(w.journal), w.saved.Commit)
	require.Empty(w.t, w.pending)
	require.False(w.t, w.core.NeedsTick())
	require.Empty(w.t, w.core.Report().Stuck)
}

func TestEveryMessageIsDecidedInOrderUnderFailuresAndCrashes(t *testing.T) {
	for seed := range uint64(short.Count(100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed)
			w.faults = w.random.Float64() / 3
			for range 300 {
				id := fmt.Sprint(w.random.IntN(7))
				switch w.random.IntN(40) {
				case 0:
					w.restart()
				case 1, 2, 3:
					w.stuck[id] = !w.stuck[id]
				case 4:
					w.silent[id] = !w.silent[id]
				case 5:
					w.step(core.Retry{To: address(id)})
				case 6:
					for range 10 {
						w.post(id)
					}
				default:
					w.post(id)
				}
				w.run(200 * time.Millisecond)
			}
			w.faults, w.stuck, w.silent = 0, nil, nil
			w.run(time.Minute)
			w.requireDrained()
			w.restart()
			w.run(5 * time.Second)
			require.Empty(t, w.listed)
		})
	}
}

func TestStuckReceiversHoldNeitherOthersNorTheProgress(t *testing.T) {
	w := newWorld(t, 1)
	w.stuck["a"], w.silent["b"], w.silent["c"], w.silent["d"] = true, true, true, true
	for _, id := range []string{"b", "c", "d", "healthy"} {
		w.post(id)
	}
	w.run(1500 * time.Millisecond)
	require.Equal(t, 4, w.decided["healthy"], "batches without an answer make way")

	for range 400 {
		w.post("a")
	}
	w.post("healthy")
	w.run(8 * time.Second)
	require.Equal(t, len(w.journal), w.decided["healthy"], "a large lane is parked at once")

	w.run(15 * time.Second)
	require.EqualValues(t, len(w.journal), w.saved.Commit)
	report := w.core.Report()
	require.True(t, report.Full)
	require.Len(t, report.Stuck, 4)
	require.Zero(t, report.Moving)

	w.stuck, w.silent = nil, nil
	w.run(time.Minute)
	w.requireDrained()
}

func TestAFillingWindowShortensThePatience(t *testing.T) {
	w := newWorld(t, 1)
	w.limits.Listed = 100
	w.restart()
	for i := range 40 {
		w.stuck[fmt.Sprint(i)] = true
		w.post(fmt.Sprint(i))
	}
	w.post("healthy")
	w.run(3 * time.Second)
	require.Equal(t, 41, w.decided["healthy"])
}

func TestAnIdleCourierDoesNotChaseItsOwnSaves(t *testing.T) {
	c, now, saves := core.New(core.Limits{Window: 1, WindowBytes: 1, SaveEvery: time.Second}, core.Start{}), time.Unix(1000, 0), 0
	for commit := range uint64(119) {
		now = now.Add(time.Minute)
		if len(c.Step(now, core.Read{Reached: outbox.Offset{Commit: commit + 1}})) > 0 {
			saves++
			c.Step(now, core.Saved{})
		}
	}
	require.Equal(t, 1, saves)
}

func TestSilentReceiversDoNotStarveALaneWithParkedMessages(t *testing.T) {
	w := newWorld(t, 1)
	w.limits.Listed = 100
	w.restart()
	for i := range 60 {
		w.silent[fmt.Sprint(i)] = true
		w.post(fmt.Sprint(i))
	}
	w.run(2 * time.Minute)
	for range 100 {
		w.post("healthy")
	}
	w.run(4 * time.Second)
	require.NotEmpty(t, w.queue("healthy").messages)
	require.Equal(t, len(w.journal), w.decided["healthy"])

	w.silent["7"] = false
	w.step(core.Retry{To: address("7")})
	w.run(16 * time.Second) // a batch in flight has to end first
	require.Equal(t, 8, w.decided["7"])
}

func TestSilentReceiversDelayNoReceiverOfAnotherType(t *testing.T) {
	w := newWorld(t, 1)
	for i := range 15 {
		w.silent[fmt.Sprint(i)] = true
		w.post(fmt.Sprint(i))
	}
	w.post("healthy")
	w.journal[15].To.Type = "other"
	w.run(500 * time.Millisecond)
	require.Equal(t, 16, w.decided["healthy"])
}

func TestWaitingForOtherReceiversIsLag(t *testing.T) {
	began := time.Unix(1000, 0)
	c := core.New(core.Limits{Window: 1000, WindowBytes: 1 << 20, Batch: 1, BatchBytes: 1, Batches: 1, Listed: 100, Busy: 100,
		SlowAfter: time.Second, ParkAfter: 10 * time.Second}, core.Start{})
	var read core.Read
	for i := range 100 {
		read.Reached.Commit++
		read.Messages = append(read.Messages, &outbox.Posted{Message: outbox.Message{To: address(fmt.Sprint(i))}, Time: began, Offset: read.Reached})
	}
	now := began
	c.Step(now, read)
	for _, m := range read.Messages[:50] {
		now = now.Add(500 * time.Millisecond)
		c.Step(now, core.Sent{To: m.To, Decided: 1, Through: m.Offset})
		c.Step(now, core.Tick{})
	}
	report := c.Report()
	require.Equal(t, 50, report.Moving)
	require.Equal(t, began, report.MovingSince)
}
