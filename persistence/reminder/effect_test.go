package reminder_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

type effect = persistence.Effect[string, string]

// planner carries out the effects that it is sent, and stores the names of deliveries.
type planner struct {
	persistence.Effects[string, string]
}

// result is a command of the program that carries an occurrence, and has a reply of its own.
type result struct {
	actor.Returns[string]
	reminder.Delivery
}

func (p planner) Decide(state string, command any) effect {
	if r, ok := command.(result); ok {
		return persistence.Reply(p.Persist("[result]"), r, "stored")
	}
	d, ok := command.(reminder.Delivery)
	switch {
	case !ok:
		return persistence.ReplyWith(command.(effect), actor.Returns[string]{}, func(state string) string { return state })
	case d.Value == "no event":
		return persistence.Reply(p.None(), d, reminder.Done{})
	case d.Value == "fails at first" && d.Tries == 0:
		return persistence.ReplyWith(p.Persist("[failed]"), actor.Returns[any]{}, func(string) any { return actor.Failure{Err: errors.New("busy")} })
	case d.Value == "Then fails at first" && d.Tries == 0:
		return p.Persist("[failed]").Then(func(ctx *actor.Context, _ string) { ctx.Fail(errors.New("busy")) })
	case d.Value == "Then fails before the reply" && d.Tries == 0:
		return persistence.Reply(p.Persist("[failed]").Then(func(*actor.Context, string) { panic("busy") }), d, reminder.Done{})
	case d.Value == "another reply" && d.Tries == 0:
		return persistence.Reply(p.Persist("[failed]"), actor.Returns[string]{}, "not yet")
	case d.Value == "asks itself":
		return persistence.Reply(p.Persist("[begun]"), d, reminder.Done{}).Then(func(ctx *actor.Context, _ string) {
			actor.AskAsThen(ctx, ctx.Self(), result{Delivery: d}, func(string, error) {})
		})
	case d.Value == "two pages" && state == "":
		return p.Persist("[page]").Then(func(ctx *actor.Context, _ string) { ctx.Forward(ctx.Self()) })
	case d.Value == "two steps":
		d.Value = nil
		return persistence.Reply(p.Persist("[begun]"), d, reminder.Done{}).Then(func(ctx *actor.Context, _ string) { ctx.Self().Tell(d) })
	case d.Value == "no answer":
		return p.Persist("[" + d.Name + "]")
	}
	return persistence.Reply(p.Persist("["+d.Name+"]"), d, reminder.Done{})
}

func (planner) Evolve(state, event string) string { return state + event }

// diary is one planner with stores that fail on request.
type diary struct {
	persistence.Memory
	t         *testing.T
	cl        *cluster.Cluster
	rows      diaryRows
	reminders *reminder.Service[any]

	mu     sync.Mutex
	ref    actor.Ref[any]
	starts int
	fault  string // fault of the next append: "lost" or "in doubt"
}

type diaryRows struct {
	reminder.Memory
	down sync.Map // names of the methods that fail

	cancelTakes, cancelling atomic.Int64 // duration of a cancellation in nanoseconds, and the number in progress
}

func (r *diaryRows) Set(ctx context.Context, kind string, record reminder.Record) error {
	if _, down := r.down.Load("Set"); down {
		return errors.New("out of order")
	}
	return r.Memory.Set(ctx, kind, record)
}

func (r *diaryRows) Cancel(ctx context.Context, kind string, key reminder.Key) (bool, error) {
	r.cancelling.Add(1)
	defer r.cancelling.Add(-1)
	time.Sleep(time.Duration(r.cancelTakes.Load()))
	if _, down := r.down.Load("Cancel"); down {
		return false, errors.New("out of order")
	}
	return r.Memory.Cancel(ctx, kind, key)
}

// faultyAppends is the journal of a diary.
type faultyAppends struct {
	persistence.Journal
	d *diary
}

func (j faultyAppends) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if len(events) == 0 {
		return j.Journal.Append(ctx, id, epoch, nil)
	}
	j.d.mu.Lock()
	fault := j.d.fault
	j.d.fault = ""
	j.d.mu.Unlock()
	if fault == "lost" {
		return persistence.ErrInDoubt
	}
	err := j.Journal.Append(ctx, id, epoch, events)
	if fault == "in doubt" {
		return persistence.ErrInDoubt
	}
	return err
}

func withDiary(t *testing.T, test func(t *testing.T, d *diary, p planner)) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		d := &diary{t: t, cl: w.Start("a:1")[0]}
		var err error
		d.reminders, err = reminder.New(d.cl.System(), reminder.Config[any]{Name: "diary", Store: &d.rows, Workers: 1})
		require.NoError(t, err)
		d.route(d.open())
		require.NoError(t, d.reminders.Start(d.cl, func(string) actor.Ref[any] {
			d.mu.Lock()
			defer d.mu.Unlock()
			return d.ref
		}))
		test(t, d, planner{})
	})
}

// open starts a new owner of the planner.
func (d *diary) open() actor.Ref[any] {
	d.starts++
	cfg := persistence.Config[string]{
		ID: "diary/1", Journal: faultyAppends{&d.Memory, d}, Epoch: actor.Epoch{Cluster: 1, Node: 1, Count: uint64(d.starts)},
		Snapshots: &d.Memory, SnapshotEvery: 3, DeleteEvents: true, Reminders: d.reminders.Of("1"),
	}
	ref, err := actor.SpawnTyped(d.cl.System(), fmt.Sprint("planner-", d.starts), func() actor.Receiver[any] { return persistence.New(planner{}, cfg) })
	require.NoError(d.t, err)
	return ref
}

// route directs commands and deliveries to an owner.
func (d *diary) route(ref actor.Ref[any]) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ref = ref
}

func (d *diary) try(fault string, e effect) (string, error) {
	d.mu.Lock()
	d.fault = fault
	d.mu.Unlock()
	return actor.AskAs[string](d.t.Context(), d.ref, e)
}

func (d *diary) do(e effect) string {
	state, err := d.try("", e)
	require.NoError(d.t, err)
	return state
}

// expect lets a minute pass, after which no reminder may be left.
func (d *diary) expect(state string) {
	d.t.Helper()
	time.Sleep(time.Minute)
	require.Equal(d.t, state, d.do(effect{}))
	left, err := d.reminders.List(d.t.Context(), "1")
	require.NoError(d.t, err)
	require.Empty(d.t, left)
}

func after(name string, seconds time.Duration) persistence.Reminder {
	return persistence.Reminder{Name: name, After: seconds * time.Second}
}

func TestReminderExistsIfAndOnlyIfItsEventDoes(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.do(p.Persist("a").Remind(after("kept", 10)).Remind(after("cancelled", 11)))
		for _, c := range []struct {
			fault string
			effect
		}{
			{"lost", p.Persist("b").Remind(after("kept", 1)).Remind(after("orphan", 0)).CancelReminder("cancelled")},
			{"lost", p.Persist("c").Remind(persistence.Reminder{Name: "repeating orphan", Every: time.Second}).CancelReminder("kept")},
			{"in doubt", p.Persist("d").Remind(after("stored", 12)).CancelReminder("cancelled")},
		} {
			_, err := d.try(c.fault, c.effect)
			require.ErrorIs(t, err, persistence.ErrInDoubt)
		}
		d.rows.down.Store("Set", true)
		_, err := d.try("", p.Persist("e").Remind(after("refused", 1)))
		require.ErrorIs(t, err, persistence.ErrUnavailable)
		d.expect("ad[kept][stored]")
	})
}

func TestReplacedCancelledAndDeletedRemindersNeverArrive(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.rows.down.Store("Cancel", true)
		d.do(p.Persist("x").Remind(after("deleted", 1)))
		d.do(p.Delete())
		d.do(p.Persist("a").Remind(after("moved", 1)).Remind(after("fixed", 5)).Remind(after("cancelled", 2)))
		d.do(p.None().Remind(after("moved", 10)).CancelReminder("cancelled").CancelReminder("unknown"))
		for range 9 { // snapshots replace those events
			d.do(p.Persist("."))
			time.Sleep(time.Millisecond)
		}
		d.route(d.open())
		d.expect("a.........[fixed][moved]")
	})
}

func TestOutdatedRemindersAreRemovedOneAtATime(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.rows.cancelTakes.Store(int64(100 * time.Millisecond))
		for range 100 {
			d.do(p.None().Remind(after("moved", 3600)))
		}
		d.do(p.None().CancelReminder("moved"))
		time.Sleep(time.Millisecond)
		require.EqualValues(t, 1, d.rows.cancelling.Load())
		d.expect("")
	})
}

func TestACancelledReminderIsRemovedAlthoughItsEntityStops(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.rows.cancelTakes.Store(int64(100 * time.Millisecond))
		d.do(p.None().Remind(after("deadline", 3600)))
		d.do(p.None().CancelReminder("deadline").ThenStop())
		d.route(d.open())
		d.expect("")
	})
}

func TestEventsOfADeliveryAreStoredOnce(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.rows.down.Store("Cancel", true)
		d.do(p.None().Remind(persistence.Reminder{Name: "once", Value: "no answer"}))
		d.expect("[once]")
		d.rows.down.Clear()
		d.do(p.None().Remind(persistence.Reminder{Name: "often", After: time.Second, Every: 2 * time.Second}))
		time.Sleep(4 * time.Second)
		d.do(p.None().CancelReminder("often"))
		d.expect("[once][often][often]")
	})
}

func TestFencedOwnerNeitherSetsNorDropsReminders(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.do(p.Persist("a").Remind(after("first", 20)))
		second := d.open()
		_, err := actor.AskAs[string](t.Context(), second, effect{})
		require.NoError(t, err)
		_, err = d.try("", p.Persist("b").Remind(after("first", 1)).Remind(after("fenced", 1)))
		require.ErrorIs(t, err, persistence.ErrFenced)

		d.route(second)
		third := d.open()
		_, err = actor.AskAs[string](t.Context(), third, p.Persist("c").Remind(after("unknown to the second", 0)))
		require.NoError(t, err)
		time.Sleep(500 * time.Millisecond)
		d.route(third)
		d.expect("ac[unknown to the second][first]")
	})
}

func TestSnapshotOfAnOlderReleaseLosesNoReminder(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.do(p.Persist("a").Remind(after("kept", 10)))
		sys := d.cl.System()
		name, payload, err := sys.Registry().Encode(sys.Scope(), nil, "a")
		require.NoError(t, err)
		require.NoError(t, d.SaveSnapshot(t.Context(), persistence.Snapshot{
			PersistenceID: "diary/1", Seq: 2, Epoch: actor.Epoch{Cluster: 1, Node: 1, Count: 1}, Name: name, Payload: payload,
		}))
		d.route(d.open())
		d.expect("a[kept]")
	})
}

func TestRemindersConfirmedWithoutEventsDoNotPileUp(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.do(p.None().Remind(after("kept", 50)))
		for i := range 200 {
			d.do(p.None().Remind(persistence.Reminder{Name: fmt.Sprint("r", i), Value: "no event"}))
			time.Sleep(200 * time.Millisecond)
		}
		snapshot, err := d.LoadSnapshot(t.Context(), "diary/1", persistence.SeqMax)
		require.NoError(t, err)
		require.Contains(t, string(snapshot.Payload), "r195")
		require.NotContains(t, string(snapshot.Payload), "r100")
		d.expect("[kept]")
	})
}

func TestInvalidReminderRefusesItsCommand(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		for want, e := range map[string]effect{
			"Name is":           p.Persist("a").Remind(after("", 1)),
			"both At and After": p.Persist("a").Remind(persistence.Reminder{Name: "a", At: time.Now(), After: 1}),
			"a deletion":        p.Delete().Remind(after("a", 1)),
		} {
			_, err := d.try("", e)
			require.ErrorIs(t, err, persistence.ErrInvalid)
			require.ErrorContains(t, err, want)
		}
		d.expect("")
	})
}

func TestShardedEntityGetsTheReminderOfItsEffect(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl, journal := w.Start("a:1")[0], &persistence.Memory{}
		reminders, err := reminder.New(cl.System(), reminder.Config[Command]{
			Name: "invoice", Store: &reminder.Memory{}, Workers: 1, Message: func(d reminder.Delivery) Command { return Overdue{d} },
		})
		require.NoError(t, err)
		invoices, err := sharding.Start(cl, sharding.Config[Command]{Name: "invoice", New: billing(journal, reminders), PassivateAfter: time.Second})
		require.NoError(t, err)
		require.NoError(t, reminders.Start(cl, invoices.Ref))
		invoices.Ref("1").Tell(Send{PayUntil: time.Now().Add(10 * time.Second)})
		time.Sleep(11 * time.Second)
		var last persistence.Event
		for last, err = range journal.Replay(t.Context(), "invoice/1", 1, persistence.SeqMax) {
			require.NoError(t, err)
		}
		require.Contains(t, string(last.Payload), "overdue")
	})
}

func TestAnOccurrenceIsAppliedOnceAlthoughItsAppendWasInDoubt(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, p planner) {
		d.do(p.Persist("").Remind(persistence.Reminder{Name: "rent", After: time.Minute, Every: time.Hour}))
		require.NoError(t, d.reminders.Set(t.Context(), reminder.Reminder{Entity: "1", Name: "call", At: time.Now().Add(30 * time.Minute)}))
		for _, want := range []string{"[rent]", "[rent][call]", "[rent][call][rent]"} {
			_, err := d.try("in doubt", effect{}) // stores nothing, so the fault awaits the reminder
			require.NoError(t, err)
			time.Sleep(29 * time.Minute)
			require.Equal(t, want, d.do(effect{}))
		}
		left, err := d.reminders.List(t.Context(), "1")
		require.NoError(t, err)
		require.Len(t, left, 1, "the call was confirmed")
	})
}

// These handlers store events without completing the occurrence, so it must reach Decide again.
func TestAnOccurrenceIsRememberedOnlyIfItsEffectConfirmsIt(t *testing.T) {
	for value, want := range map[string]string{
		"fails at first": "[failed][call]", "Then fails at first": "[failed][call]", "two pages": "[page][call]", "two steps": "[begun][call]",
		"Then fails before the reply": "[failed][call]", "another reply": "[failed][call]", "asks itself": "[begun][result]",
	} {
		t.Run(value, func(t *testing.T) {
			withDiary(t, func(t *testing.T, d *diary, _ planner) {
				require.NoError(t, d.reminders.Set(t.Context(), reminder.Reminder{Entity: "1", Name: "call", At: time.Now(), Value: value}))
				d.expect(want)
			})
		})
	}
}
