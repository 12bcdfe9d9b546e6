package core_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// second returns the n-th second of the tests.
func second(n int) time.Time { return time.Date(2026, 3, 1, 12, 0, n, 0, time.UTC) }

// once returns a revision of a one-time reminder that is due at the given second.
func once(name string, due int, revision string) core.Record {
	return core.Record{Key: core.Key{Entity: "e", Name: name}, Revision: revision, Occurrence: core.Occurrence{Due: second(due), At: second(due)}}
}

func every(r core.Record, seconds int) core.Record {
	r.Every = time.Duration(seconds) * time.Second
	return r
}

// marked returns r as it is stored after its delivery has begun.
func marked(r core.Record, missed int) core.Record {
	r.At = r.At.Add(time.Duration(1 + missed))
	return r
}

func item(r core.Record) core.Item { return core.Item{Record: r, Reminder: r.Key} }

func found(records ...core.Record) (read core.Read) {
	for _, r := range records {
		read.Items = append(read.Items, item(r))
	}
	return read
}

func deliver(records ...core.Record) (all []core.Delivery) {
	for _, r := range records {
		all = append(all, core.Delivery{Item: item(r)})
	}
	return all
}

func delivered(r core.Record) core.Delivered { return core.Delivered{Delivery: deliver(r)[0]} }
func failed(r core.Record) core.Failed       { return core.Failed{Delivery: deliver(r)[0]} }

// over returns the change that removes a reminder.
func over(r core.Record) core.Change {
	return core.Change{Key: r.Key, Revision: r.Revision, Due: r.Due}
}

// to returns the change that results in r.
func to(r core.Record) core.Change {
	c := over(r)
	c.Next = r.Occurrence
	return c
}

// retry returns r as it is stored after the given number of failed tries.
func retry(r core.Record, at, missed, tries int) core.Record {
	r.At, r.Tries = second(at), tries
	return marked(r, missed)
}

type step struct {
	at    int
	event any
	want  core.Actions
}

var read = core.Actions{Read: 2}

func write(all ...core.Change) core.Actions { return core.Actions{Write: all} }
func wake(at int) core.Actions              { return core.Actions{Wake: second(at)} }
func send(wake int, all ...core.Delivery) core.Actions {
	return core.Actions{Deliver: all, Wake: second(wake)}
}

func runSteps(t *testing.T, lead time.Duration, tests map[string][]step) {
	for title, steps := range tests {
		t.Run(title, func(t *testing.T) {
			s := core.New(core.Config{Slots: 2, Bytes: 100, ReadEvery: 10 * time.Second, Lead: lead, Delay: func(failures int) time.Duration {
				return time.Duration(failures+1) * time.Second
			}})
			for i, step := range steps {
				require.Equal(t, step.want, s.Step(second(step.at), step.event), "step %d", i)
			}
		})
	}
}

// Reads between two polls skip the times of reminders that were delivered long ago.
func TestOnlyPollsReadFromTheEarliestTime(t *testing.T) {
	s := core.New(core.Config{Slots: 2, Bytes: 100, ReadEvery: 10 * time.Second, Bounded: true, Delay: func(int) time.Duration { return time.Second }})
	within := func(from, to time.Time) core.Actions {
		return core.Actions{Read: 2, Within: core.Period{From: from, To: to}}
	}
	overdue := marked(once("a", 5, "1"), 0)
	for i, step := range []step{
		{100, core.Tick{}, read},
		{100, found(), wake(110)},
		{103, core.Changed{At: second(103)}, within(second(90), second(123))},
		{103, found(), wake(110)}, // that read doesn't postpone the poll
		{104, core.Changed{At: second(50)}, within(second(50), second(124))},
		{104, core.StoreFailed{}, wake(105)},
		{105, core.Tick{}, read},
		{105, found(), wake(115)},
		{115, core.Tick{}, read},
		{115, found(overdue), send(125, deliver(overdue)...)},
		{116, delivered(overdue), write(over(overdue))},
		{116, core.Written{}, within(overdue.At, second(136))}, // more of a backlog may follow
		{116, found(), wake(125)},
		{117, core.Changed{At: second(117)}, within(second(106), second(137))},
	} {
		require.Equal(t, step.want, s.Step(second(step.at), step.event), "step %d", i)
	}
}

func TestScheduler(t *testing.T) {
	a, b, c := marked(once("a", 5, "1"), 0), marked(once("b", 5, "1"), 0), marked(once("c", 6, "1"), 0)
	a2 := marked(once("a", 5, "2"), 0)
	large := core.Delivery{Item: core.Item{Record: a, Reminder: a.Key, Size: 100}}
	runSteps(t, 0, map[string][]step{
		"without reminders it looks from time to time": {
			{0, core.Tick{}, read},
			{0, found(), wake(10)},
			{9, core.Tick{}, wake(10)},
			{10, core.Tick{}, read},
		},
		"a failed delivery is tried again, later each time": {
			{5, core.Tick{}, read},
			{5, found(a), send(15, deliver(a)...)},
			{5, failed(a), write(to(retry(a, 6, 0, 1)))},
			{5, core.Written{}, read},
			{5, found(retry(a, 6, 0, 1)), wake(6)},
			{6, core.Tick{}, read},
			{6, found(retry(a, 6, 0, 1)), send(16, deliver(retry(a, 6, 0, 1))...)},
			{6, failed(retry(a, 6, 0, 1)), write(to(retry(a, 8, 0, 2)))},
		},
		"one that is set again during its delivery comes after it": {
			{5, core.Tick{}, read},
			{5, found(a), send(15, deliver(a)...)},
			{5, core.Changed{At: second(5)}, read},
			{5, found(a2), wake(15)},
			{6, delivered(a), write(over(a))},
			{6, core.Written{}, read},
			{6, found(a2), send(16, deliver(a2)...)},
		},
		"no more than fit, and outcomes are stored together": {
			{6, core.Tick{}, read},
			{6, found(a, b), send(16, deliver(a, b)...)},
			{6, core.Changed{At: second(6)}, core.Actions{}},
			{6, delivered(a), write(over(a))},
			{6, delivered(b), core.Actions{}},
			{6, core.Written{}, core.Actions{Write: []core.Change{over(b)}, Read: 2}},
			{6, found(b, c), core.Actions{Deliver: deliver(c)}},
		},
		"a reminder that comes due doesn't wait for a write": {
			{5, core.Tick{}, read},
			{5, found(a, c), send(6, deliver(a)...)},
			{5, delivered(a), core.Actions{Write: []core.Change{over(a)}, Wake: second(6)}},
			{6, core.Tick{}, read},
			{6, found(a, c), core.Actions{Deliver: deliver(c)}},
			{6, core.Written{}, read},
		},
		"a read that fails during a write leaves the write alone": {
			{5, core.Tick{}, read},
			{5, found(a, c), send(6, deliver(a)...)},
			{6, delivered(a), core.Actions{Write: []core.Change{over(a)}, Read: 2}},
			{6, core.StoreFailed{}, core.Actions{}},
			{6, core.Written{}, wake(7)},
			{7, core.Tick{}, read},
		},
		"no more bytes than fit": {
			{6, core.Tick{}, read},
			{6, core.Read{Items: []core.Item{large.Item, item(b)}}, send(16, large)},
			{6, core.Delivered{Delivery: large}, write(over(a))},
			{6, core.Written{}, read},
			{6, found(b), send(16, deliver(b)...)},
		},
		"a new reminder is known at once": {
			{0, core.Tick{}, read},
			{0, core.Changed{At: second(3)}, core.Actions{}},
			{0, found(a), wake(3)},
			{1, core.Changed{At: second(4)}, wake(3)},
			{1, core.Changed{At: second(2)}, wake(2)},
			{1, core.Changed{At: second(1)}, read},
		},
		"a store that fails is tried again, and no outcome is lost": {
			{5, core.Tick{}, read},
			{5, core.StoreFailed{}, wake(6)},
			{6, core.Tick{}, read},
			{6, found(a), send(16, deliver(a)...)},
			{6, delivered(a), write(over(a))},
			{6, core.StoreFailed{}, wake(7)},
			{7, core.Tick{}, write(over(a))},
			{7, core.StoreFailed{}, wake(9)},
			{9, core.Tick{}, write(over(a))},
			{9, core.Written{}, read},
		},
		"locked records take no slots, and aren't delivered again": {
			{6, core.Tick{}, read},
			{6, found(a, b), send(16, deliver(a, b)...)},
			{6, delivered(a), write(over(a))},
			{6, core.Written{Locked: []core.Key{a.Key}}, core.Actions{Read: 3}},
			{6, found(a, b, c), send(7, deliver(c)...)},
			{7, core.Tick{}, write(over(a))},
		},
	})
}

func TestMarks(t *testing.T) {
	a, b := once("a", 5, "1"), once("b", 6, "1")
	tick := every(a, 10)
	late := core.Delivery{Item: item(marked(tick, 3)), Missed: 3}
	again := core.Delivery{Item: item(retry(tick, 38, 3, 1)), Missed: 3}
	next := over(a)
	next.Next = core.Occurrence{Due: second(45), At: second(45)}
	unmarked := retry(tick, 38, 654_321, 1) // as written by a release without marks
	endless := a
	endless.Every = math.MaxInt64
	runSteps(t, 2*time.Second, map[string][]step{
		"one write marks what is due soon, and doesn't delay it": {
			{0, core.Tick{}, read},
			{0, found(a, b), wake(4)},
			{4, core.Tick{}, read},
			{4, found(a, b), write(to(marked(a, 0)), to(marked(b, 0)))},
			{4, core.Written{}, read},
			{4, found(marked(a, 0), marked(b, 0)), wake(5)},
			{5, core.Tick{}, read},
			{5, found(marked(a, 0), marked(b, 0)), send(6, deliver(marked(a, 0))...)},
			{5, delivered(marked(a, 0)), core.Actions{Write: []core.Change{over(a)}, Wake: second(6)}},
		},
		"after a pause one delivery stands for all that were missed, and so does its retry": {
			{37, core.Tick{}, read},
			{37, found(tick), write(to(late.Record))},
			{37, core.Written{}, core.Actions{Deliver: []core.Delivery{late}, Read: 2}},
			{37, found(late.Record), wake(47)},
			{37, core.Failed{Delivery: late}, write(to(again.Record))},
			{37, core.Written{}, read},
			{90, found(again.Record), core.Actions{Deliver: []core.Delivery{again}, Read: 2}},
			{90, found(again.Record), wake(100)},
			{90, core.Delivered{Delivery: again}, write(next)},
		},
		"a mark that wasn't stored is made anew": {
			{5, core.Tick{}, read},
			{5, found(tick), write(to(marked(tick, 0)))},
			{5, core.StoreFailed{}, wake(6)},
			{37, core.Tick{}, read},
			{37, found(tick), write(to(late.Record))},
		},
		"a random mark is replaced": {
			{38, core.Tick{}, read},
			{38, found(unmarked), write(to(again.Record))},
		},
		"a store that drops nanoseconds still gets deliveries": {
			{4, core.Tick{}, read},
			{4, found(a), write(to(marked(a, 0)))},
			{4, core.Written{}, read},
			{4, found(a), wake(5)},
			{5, core.Tick{}, read},
			{5, found(a), send(15, deliver(marked(a, 0))...)},
		},
		"a stored period that overflows ends the reminder": {
			{5, core.Tick{}, read},
			{5, found(marked(endless, 0)), send(15, deliver(marked(endless, 0))...)},
			{5, delivered(marked(endless, 0)), write(over(a))},
		},
	})
}

func TestAReplacedOccurrenceKeepsItsOutcomeAndDelaysItsSuccessor(t *testing.T) {
	a := marked(once("a", 5, "1"), 0)
	moved := item(a)
	moved.Name = "replaced a"
	waiting := item(once("a", 6, "2"))
	waiting.Predecessor = second(9)
	behind := waiting.Record
	behind.At = second(9).Add(time.Millisecond)
	begin := []step{{5, core.Tick{}, read}, {5, found(a), send(15, deliver(a)...)}}
	runSteps(t, 0, map[string][]step{
		"a confirmation follows the occurrence": append(slices.Clone(begin), []step{
			{5, delivered(a), write(over(a))},
			{5, core.Written{}, read},
			{5, core.Read{Items: []core.Item{moved}}, write(over(moved.Record))},
		}...),
		"a failure follows the occurrence": append(slices.Clone(begin), []step{
			{5, failed(a), write(to(retry(a, 6, 0, 1)))},
			{5, core.Written{}, read},
			{5, core.Read{Items: []core.Item{moved}}, write(to(retry(moved.Record, 6, 0, 1)))},
		}...),
		"the successor makes room until its predecessor is tried": {
			{6, core.Tick{}, read},
			{6, core.Read{Items: []core.Item{waiting}}, write(to(behind))},
		},
	})
}
