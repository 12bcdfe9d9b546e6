package core_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/testing/coresim"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// mesh simulates a producer, its consumers, and the messages between them, for one random seed. The
// consumers are identified by number.
type mesh struct {
	t        *testing.T
	random   *rand.Rand
	loss     int // percentage of lost messages
	producer *core.Producer[int]
	epoch    uint64 // epoch of the current producer
	workers  map[int]*worker
	wire     coresim.Wire[flight]

	sent      []uint64 // messages that the current producer has sent
	confirmed map[uint64]bool
	timers    []func() // calls that the producer has asked for
}

// worker is a consumer together with the application code that uses it.
type worker struct {
	core *core.Consumer
	todo []core.Delivery // the unconfirmed delivery, if there is one
	seen []core.Delivery // confirmed by the user
}

type flight struct {
	consumer int // the other end is the producer
	down     bool
	msg      any
}

func newMesh(t *testing.T, seed uint64, workPulling bool) *mesh {
	m := &mesh{t: t, random: rand.New(rand.NewPCG(seed, 8)), workers: map[int]*worker{}}
	m.restart(workPulling)
	return m
}

// restart replaces the producer with one that knows nothing.
func (m *mesh) restart(workPulling bool) {
	m.epoch++
	m.producer = core.NewProducer[int](core.Settings{ID: m.epoch, Type: "job", WorkPulling: workPulling})
	m.sent, m.confirmed = nil, map[uint64]bool{}
}

func (m *mesh) join(number int) *worker {
	w := &worker{core: core.NewConsumer("job", 1+m.random.IntN(12), 0)}
	m.workers[number] = w
	m.take(number, w.core.Tick())
	return w
}

// end stops a consumer. Its messages that are in flight still arrive.
func (m *mesh) end(number int) {
	delete(m.workers, number)
	m.producer.Ended(number, nil)
	m.collect()
}

func (m *mesh) take(number int, out core.Result) {
	// This runs for every message, and require walks the stack even on success, so check the condition
	// first.
	if len(out.Refused) > 0 {
		m.t.Helper()
		require.Empty(m.t, out.Refused)
	}
	for _, msg := range out.Sends {
		m.wire = append(m.wire, flight{number, false, msg})
	}
	w := m.workers[number]
	if out.Next != nil {
		w.todo = append(w.todo, *out.Next)
	}
	if len(w.todo) > 1 {
		m.t.Helper()
		require.LessOrEqual(m.t, len(w.todo), 1, "one delivery at a time")
	}
}

func (m *mesh) collect() {
	out := m.producer.Take()
	for _, s := range out.Sends {
		if items, ok := s.Msg.(core.Items); ok {
			items.Items = slices.Clone(items.Items)
			s.Msg = items
		}
		m.wire = append(m.wire, flight{s.To, true, s.Msg})
	}
	for _, p := range out.Postponements {
		m.timers = append(m.timers, func() { m.producer.Resume(p.ID) })
	}
	for _, p := range out.Probations {
		m.timers = append(m.timers, func() { m.producer.EndProbation(p.Peer) })
	}
	for _, id := range out.Confirmed {
		require.False(m.t, m.confirmed[id], "confirmed once")
		m.confirmed[id] = true
	}
}

func (m *mesh) send() {
	demand := m.producer.Demand("")
	id, ok := m.producer.Send(core.Item{Msg: "job", Ack: m.random.IntN(4) == 0})
	require.Equal(m.t, demand > 0, ok)
	if ok {
		m.sent = append(m.sent, id)
	}
	m.collect()
}

// step delivers a message in any order, perhaps twice, or loses it; or a user confirms, or
// time passes.
func (m *mesh) step() {
	numbers := slices.Collect(func(yield func(int) bool) {
		for n := range 100 {
			if m.workers[n] != nil && !yield(n) {
				return
			}
		}
	})
	if len(numbers) > 0 && m.random.IntN(3) == 0 {
		number := numbers[m.random.IntN(len(numbers))]
		w := m.workers[number]
		if len(w.todo) > 0 {
			i := w.todo[0]
			w.todo, w.seen = nil, append(w.seen, i)
			m.take(number, w.core.Confirm(i.Stream, i.Seq))
			m.take(number, w.core.Confirm(i.Stream, i.Seq)) // a second confirmation has no effect
		}
	}
	if len(m.wire) == 0 || m.random.IntN(40) == 0 {
		for _, n := range numbers {
			m.take(n, m.workers[n].core.Report())
			m.take(n, m.workers[n].core.Tick())
		}
		if len(m.timers) > 0 {
			m.timers[0]()
			m.timers = m.timers[1:]
			m.collect()
		}
		return
	}
	f := m.wire.Take(m.random)
	switch w := m.workers[f.consumer]; {
	case m.random.IntN(100) < m.loss:
	case f.down && w != nil:
		m.take(f.consumer, w.core.Step(f.msg))
	case !f.down:
		switch msg := f.msg.(type) {
		case core.Join:
			m.producer.Join(f.consumer, msg)
		case core.Pull:
			m.producer.Pull(f.consumer, msg)
		}
		if w == nil {
			m.producer.Ended(f.consumer, nil) // as when a dead actor is watched
		}
		m.collect()
	}
}

// finish runs the mesh until everything is confirmed.
func (m *mesh) finish(seed uint64) {
	m.t.Helper()
	for range 200_000 {
		if m.producer.Idle() {
			require.Len(m.t, m.confirmed, len(m.sent), "seed %d", seed)
			return
		}
		m.step()
	}
	require.Fail(m.t, "messages are stuck", "seed %d: %d of %d are confirmed", seed, len(m.confirmed), len(m.sent))
}

// ids returns what a user has confirmed of one producer.
func (w *worker) ids(producer uint64) (ids []uint64) {
	for _, i := range w.seen {
		if i.Stream.Producer == producer {
			ids = append(ids, i.ID)
		}
	}
	return ids
}

// While both ends live, each message is handled once and in order, whatever the network does.
func TestMessagesAreHandledOnceAndInOrderDespiteLoss(t *testing.T) {
	for seed := range uint64(200) {
		m := newMesh(t, seed, false)
		m.loss = m.random.IntN(60)
		w := m.join(0)
		for len(m.sent) < 63 {
			m.send()
			m.step()
		}
		m.finish(seed)
		require.Equal(t, m.sent, w.ids(m.epoch), "seed %d", seed)
	}
}

// A producer that restarts forgets its unconfirmed messages. The messages of its successor are handled
// once and in order.
func TestMessagesSentAfterAProducerRestartAreHandledOnceInOrder(t *testing.T) {
	for seed := range uint64(200) {
		m := newMesh(t, seed, false)
		m.loss = m.random.IntN(50)
		w := m.join(0)
		for range 1 + m.random.IntN(4) {
			for range m.random.IntN(200) {
				m.send()
				m.step()
			}
			m.restart(false)
		}
		for len(m.sent) < 20 {
			m.send()
			m.step()
		}
		m.finish(seed)
		require.Equal(t, m.sent, w.ids(m.epoch), "seed %d", seed)
		for epoch := range m.epoch {
			ids := w.ids(epoch)
			require.True(t, slices.IsSorted(ids), "seed %d: %v", seed, ids)
			require.Len(t, slices.Compact(slices.Clone(ids)), len(ids), "seed %d", seed)
		}
	}
}

// Consumers come and go. Nothing is lost, and no consumer sees a message twice.
// Without work pulling, each consumer sees its messages in ascending order.
func TestNoMessageIsLostWhenConsumersStopAndOthersJoin(t *testing.T) {
	for _, workPulling := range []bool{false, true} {
		for seed := range uint64(short.Count(200)) {
			m := newMesh(t, seed, workPulling)
			m.loss = m.random.IntN(50)
			all := []*worker{m.join(0), m.join(1)}
			for len(m.sent) < 60 {
				if m.random.IntN(60) == 0 && len(all) < 90 {
					m.end(len(all) - 1 - m.random.IntN(2))
					all = append(all, m.join(len(all)))
				}
				if len(m.workers) == 0 {
					all = append(all, m.join(len(all)))
				}
				m.send()
				m.step()
			}
			m.finish(seed)
			seen := map[uint64]bool{}
			for _, w := range all {
				ids := w.ids(m.epoch)
				for _, id := range ids {
					seen[id] = true
				}
				if !workPulling {
					require.True(t, slices.IsSorted(ids), "seed %d: %v", seed, ids)
				}
				require.Len(t, slices.Compact(slices.Sorted(slices.Values(ids))), len(ids), "seed %d: once for each", seed)
			}
			require.Len(t, seen, len(m.sent), "seed %d", seed)
		}
	}
}

// join returns two results as one. Only one of them can deliver a message.
func join(a, b core.Result) core.Result {
	if a.Next != nil {
		b.Next = a.Next
	}
	b.Sends = append(a.Sends, b.Sends...)
	return b
}

// exchange carries messages between a producer and one consumer until there are none, and
// returns those that it carried.
func exchange(p *core.Producer[int], c *core.Consumer, out core.Result) (ups, downs []any, deliveries []core.Delivery) {
	for {
		if out.Next != nil {
			deliveries = append(deliveries, *out.Next)
		}
		for _, msg := range out.Sends {
			ups = append(ups, msg)
			if j, ok := msg.(core.Join); ok {
				p.Join(0, j)
			} else {
				p.Pull(0, msg.(core.Pull))
			}
		}
		sends := p.Take().Sends
		if len(sends) == 0 {
			return ups, downs, deliveries
		}
		out = core.Result{}
		for _, s := range sends {
			downs = append(downs, s.Msg)
			out = join(out, c.Step(s.Msg))
		}
	}
}

// With more messages than the window, reports are rare; a consumer that has caught up
// reports at once.
func TestAConsumerReportsRarelyUntilItHasCaughtUp(t *testing.T) {
	p, c := core.NewProducer[int](core.Settings{ID: 7, Type: "job"}), core.NewConsumer("job", 20, 0)
	require.Zero(t, p.Demand(""))
	exchange(p, c, c.Tick())
	require.Equal(t, 20, p.Demand(""))
	for range 20 {
		_, ok := p.Send(core.Item{Msg: "job"})
		require.True(t, ok)
	}
	_, ok := p.Send(core.Item{Msg: "job"})
	require.False(t, ok)
	_, _, todo := exchange(p, c, core.Result{})
	var reports []uint64
	for len(todo) > 0 {
		var ups, next = []any(nil), []core.Delivery(nil)
		ups, _, next = exchange(p, c, c.Confirm(todo[0].Stream, todo[0].Seq))
		for _, u := range ups {
			reports = append(reports, u.(core.Pull).Confirmed)
		}
		todo = append(todo[1:], next...)
	}
	require.Equal(t, []uint64{10, 20}, reports)
	require.Equal(t, 20, p.Demand(""))
	require.True(t, p.Idle())
}

// If the last messages of a burst are lost, the next tick after a silence detects that.
func TestTheLossOfTheLastMessagesIsDetected(t *testing.T) {
	p, c := core.NewProducer[int](core.Settings{ID: 7, Type: "job"}), core.NewConsumer("job", 20, 0)
	exchange(p, c, c.Tick())
	for range 3 {
		p.Send(core.Item{Msg: "job"})
	}
	p.Take() // lost
	require.Empty(t, c.Tick().Sends, "perhaps they are on their way")
	_, downs, deliveries := exchange(p, c, c.Tick())
	require.Equal(t, []uint64{1, 2, 3}, ids(downs[0]))
	require.Len(t, deliveries, 1)
}

// ids returns the IDs of messages that are sent together.
func ids(msg any) (all []uint64) {
	for _, i := range msg.(core.Items).Items {
		all = append(all, i.ID)
	}
	return all
}

// The window grows if the producer has to wait for the consumer's next report. Large messages and
// work pulling limit the growth.
func TestTheWindowGrows(t *testing.T) {
	for _, c := range []struct {
		title  string
		shared bool
		size   int // bytes of a message
		burst  int // messages that are sent at once
		want   int
	}{
		{"the consumer waits for the network", false, 100, 1 << 16, 4000},
		{"the consumer waits for the producer", false, 100, 5, 20},
		{"others could take them", true, 100, 1 << 16, 250},
		{"they are large", false, 10 << 10, 1 << 16, 102},
		{"they are huge", false, 1 << 20, 1 << 16, 20},
	} {
		t.Run(c.title, func(t *testing.T) {
			p := core.NewProducer[int](core.Settings{ID: 7, Type: "job", WorkPulling: c.shared})
			consumer := core.NewConsumer("job", 20, 0).Growing()
			exchange(p, consumer, consumer.Tick())
			for range 20 {
				for range min(c.burst, p.Demand("")) {
					p.Send(core.Item{Msg: "job"})
				}
				sent := p.Take().Sends[0].Msg.(core.Items)
				sent.Size = c.size * len(sent.Items)
				out := consumer.Step(sent)
				for out.Next != nil {
					next := consumer.Confirm(out.Next.Stream, out.Next.Seq)
					out.Sends, out.Next = append(out.Sends, next.Sends...), next.Next
				}
				exchange(p, consumer, out) // the reports arrive only after all deliveries are confirmed
			}
			require.Equal(t, c.want, p.Demand(""))
		})
	}
}

func TestAStandbyConsumerTakesOverTheUnconfirmedMessages(t *testing.T) {
	p := core.NewProducer[int](core.Settings{ID: 7, Type: "job"})
	for peer := range 2 {
		p.Join(peer, core.Join{Attempt: 1, Type: "job", Window: 5})
	}
	require.Equal(t, 5, p.Demand(""), "only one is in turn")
	p.Send(core.Item{Msg: "a"})
	p.Send(core.Item{Msg: "b"})
	p.Take()
	p.Ended(0, nil)
	sends := p.Take().Sends
	require.Len(t, sends, 1)
	require.Equal(t, 1, sends[0].To)
	require.Equal(t, []uint64{1, 2}, ids(sends[0].Msg))
}

// Workers with equal windows receive equal shares of the messages.
func TestWorkIsShared(t *testing.T) {
	p := core.NewProducer[int](core.Settings{ID: 7, Type: "job", WorkPulling: true})
	for peer := range 3 {
		p.Join(peer, core.Join{Attempt: 1, Type: "job", Window: 4})
	}
	p.Take()
	count := map[int]int{}
	for range 6 {
		p.Send(core.Item{Msg: "job"})
	}
	for _, s := range p.Take().Sends {
		count[s.To] += len(ids(s.Msg))
	}
	require.Equal(t, map[int]int{0: 2, 1: 2, 2: 2}, count)
}

func TestInvalidJoinsAndPullsAreRefused(t *testing.T) {
	p, c := core.NewProducer[int](core.Settings{ID: 7, Type: "job"}), core.NewConsumer("note", 20, 0)
	p.Join(0, c.Tick().Sends[0].(core.Join))
	refused := p.Take().Sends[0].Msg
	require.Contains(t, c.Step(refused).Refused, "messages of type job")

	p.Pull(0, core.Pull{Stream: core.Stream{Producer: 7, Attempt: 1}})
	require.IsType(t, core.Gone{}, p.Take().Sends[0].Msg, "it never joined")
	p.Join(0, core.Join{Attempt: 1, Type: "job", Window: 1 << 40})
	require.Equal(t, core.WindowMax, p.Demand(""))
	p.Take()
	p.Pull(0, core.Pull{Stream: core.Stream{Producer: 7, Attempt: 1}, Confirmed: 5})
	require.IsType(t, core.Gone{}, p.Take().Sends[0].Msg, "it confirms what was never sent")
}

// A request for a stream that arrives late doesn't end the one that replaced it.
func TestALateJoinDoesNotEndTheNewerStream(t *testing.T) {
	p := core.NewProducer[int](core.Settings{ID: 7, Type: "job"})
	p.Join(0, core.Join{Attempt: 2, Type: "job", Window: 1})
	p.Take()
	p.Join(0, core.Join{Attempt: 1, Type: "job", Window: 1})
	require.Empty(t, p.Take().Sends)
	p.Pull(0, core.Pull{Stream: core.Stream{Producer: 7, Attempt: 2}, UpTo: 1})
	require.Empty(t, p.Take().Sends, "its stream is still there")
}

// A duplicate answer to a join belongs to a stream that has ended, and must be ignored.
func TestALateAnswerToAJoinIsIgnored(t *testing.T) {
	c := core.NewConsumer("job", 4, 0)
	first := c.Tick().Sends[0].(core.Join)
	answer := core.Joined{Stream: core.Stream{Producer: 7, Attempt: first.Attempt}}
	c.Step(answer)
	next := c.Step(core.Gone{Stream: answer.Stream}).Sends[1:] // the Join follows the last Pull
	c.Step(answer)
	require.Equal(t, next, c.Tick().Sends, "it goes on asking for a new one")
}

// The user confirms a message after its stream has ended, and then once more.
func TestALateConfirmationDoesNotConfirmTheNextStreamsMessage(t *testing.T) {
	c := core.NewConsumer("job", 4, 0)
	c.Tick()
	first, second := core.Stream{Producer: 7, Attempt: 1}, core.Stream{Producer: 8, Attempt: 2}
	c.Step(core.Joined{Stream: first})
	require.NotNil(t, c.Step(core.Items{Stream: first, Seq: 1, Items: []core.Item{{ID: 1}}}).Next)
	c.Step(core.Gone{Stream: first})
	c.Step(core.Joined{Stream: second})
	require.Nil(t, c.Step(core.Items{Stream: second, Seq: 1, Items: []core.Item{{ID: 1}, {ID: 2}}}).Next, "the user is busy")
	require.Equal(t, second, c.Confirm(first, 1).Next.Stream)
	require.Empty(t, c.Confirm(first, 1), "it doesn't confirm the next message")
	require.True(t, c.Busy())
}

// Reports that arrive out of order don't take back demand that was already granted.
func TestALateReportDoesNotReduceTheDemand(t *testing.T) {
	p, stream := core.NewProducer[int](core.Settings{ID: 7, Type: "job"}), core.Stream{Producer: 7, Attempt: 1}
	p.Join(0, core.Join{Attempt: 1, Type: "job", Window: 2})
	for range 2 {
		_, ok := p.Send(core.Item{})
		require.True(t, ok)
	}
	p.Take()
	p.Pull(0, core.Pull{Stream: stream, Confirmed: 2, UpTo: 4})
	require.Equal(t, 2, p.Demand(""))
	p.Pull(0, core.Pull{Stream: stream, Confirmed: 1, UpTo: 3})
	require.Equal(t, 2, p.Demand(""))
}

// A message that can't be sent is skipped.
func TestASkippedMessageIsNotDeliveredAndDoesNotBlockTheNext(t *testing.T) {
	p, c := core.NewProducer[int](core.Settings{ID: 7, Type: "job"}), core.NewConsumer("job", 20, 0)
	exchange(p, c, c.Tick())
	p.Send(core.Item{Msg: "bad"})
	p.Send(core.Item{Msg: "good"})
	m := p.Take().Sends[0].Msg.(core.Items)
	m.Items[0] = m.Items[0].Skipped()
	p.Skip(0, 1)
	out := c.Step(m)
	require.NotNil(t, out.Next)
	require.Equal(t, "good", out.Next.Msg)
	exchange(p, c, out)
	exchange(p, c, c.Confirm(out.Next.Stream, 2))
	require.True(t, p.Idle())
}

// fussy is a message that is registered here and can't be decoded.
type fussy struct{}

func (fussy) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }
func (*fussy) DecodeWire(codec.Scope, []byte) error              { return errors.New("no, thanks") }

func TestMessagesComeBackEqual(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, core.RegisterTypes(reg))
	require.NoError(t, codec.Register[fussy](reg, "fussy", codec.PermissionMember))
	scope, stream := codec.Scope{Registry: reg}, core.Stream{Producer: 1 << 60, Attempt: 2}
	trip := func(msg any) any {
		name, b, err := reg.Encode(scope, nil, msg)
		require.NoError(t, err)
		got, err := reg.Decode(scope, name, b)
		require.NoError(t, err)
		return got
	}
	items := core.Items{Stream: stream, Seq: 3, Items: []core.Item{{ID: 4, Ack: true, Msg: "job"}, {ID: 7, Skip: true}, {ID: 9, Msg: 5}}}
	for _, msg := range []any{
		core.Join{Attempt: 1, Type: "job", Window: 50, Flow: 3}, core.Pull{Stream: stream, Confirmed: 1, UpTo: 2, From: 3, Before: 4},
		core.Joined{Stream: stream, Source: "mail", Shared: true}, core.Invite{Producer: 7, Flow: 8, Type: "job"}, core.Dismissed{Stream: stream}, core.Refused{Attempt: 1, Problem: "no"}, core.Gone{Stream: stream},
	} {
		require.Equal(t, msg, trip(msg))
	}
	_, b, err := reg.Encode(scope, nil, items)
	require.NoError(t, err)
	encoded := core.Items{Stream: stream, Seq: 3, Count: len(items.Items)}
	for _, i := range items.Items {
		encoded.Encoded, err = i.Append(scope, encoded.Encoded)
		require.NoError(t, err)
	}
	items.Size = len(b)
	require.Equal(t, items, trip(encoded))
	items.Items[0].Msg = fussy{}
	got := trip(items).(core.Items).Items
	require.Contains(t, got[0].Msg, "no, thanks")
	require.Equal(t, items.Items[1:], got[1:], "the others are there")
}
