package reminder_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// refusing makes the entities refuse all deliveries, or none.
func (w *world) refusing(all bool) {
	w.change(func() {
		w.refuse = nil
		if all {
			w.refuse = func(string) error { return errors.New("the journal is unavailable") }
		}
	})
}

// occurrences returns the deliveries of a reminder without retries. It checks that a retry is the same
// occurrence, and that no occurrence is delivered again after another one.
func (w *world) occurrences(reminder string) (all []heard) {
	seen := map[string]bool{}
	for _, h := range w.now().heard[reminder] {
		if seen[h.ID] {
			last := all[len(all)-1]
			require.Equal(w.t, []any{last.ID, last.Due.UTC(), last.Missed, last.Value}, []any{h.ID, h.Due.UTC(), h.Missed, h.Value})
			continue
		}
		seen[h.ID], all = true, append(all, h)
	}
	return all
}

// crashWorker cuts off the worker's node during the next delivery, before it can store the outcome.
func (w *world) crashWorker() {
	w.change(func() {
		w.refuse = func(string) error {
			w.change(func() { w.lost, w.refuse = w.reader, nil })
			for _, n := range w.nodes {
				if dead := w.now().reader; n.addr != dead {
					w.net.Cut(dead, n.addr)
				}
			}
			return errors.New("the node is gone")
		}
	})
}

func (w *world) stored() []reminder.Record {
	all, err := w.store.Next(context.Background(), "alarm", reminder.Slices{To: persistence.SliceCount - 1}, 100)
	require.NoError(w.t, err)
	return all
}

func TestAnOccurrenceOutlivesItsReplacement(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		w.refusing(true)
		w.set(0, "a", "chain", time.Second, 0)
		time.Sleep(time.Minute)
		tries := w.now().heard["a/chain"]
		require.Greater(t, len(tries), 3)
		require.Len(t, w.occurrences("a/chain"), 1, "the successor is due, but waits")
		for i, h := range tries {
			require.Equal(t, i, h.Tries)
		}
		list, err := w.nodes[0].reminders.List(context.Background(), "a")
		require.NoError(t, err)
		require.Len(t, list, 1, "only the successor")

		w.refusing(false)
		time.Sleep(time.Minute + 2*time.Second)
		all := w.occurrences("a/chain")
		require.Len(t, all, 18)
		for i, h := range all {
			require.Equal(t, time.Duration(i)*7*time.Second, h.Due.Sub(all[0].Due))
		}
		require.Len(t, w.stored(), 1)
	})
}

func TestCancelEndsAReplacedOccurrence(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		w.refusing(true)
		w.set(0, "a", "chain", time.Second, 0)
		time.Sleep(time.Second)
		synctest.Wait()
		require.Len(t, w.stored(), 2)
		require.NoError(t, w.nodes[0].reminders.Cancel(context.Background(), "a", "chain"))
		require.Empty(t, w.stored())
	})
}

func TestAnOverdueReminderIsReplacedUntilItsDeliveryBegins(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		w.change(func() { w.down = errors.New("out of order") })
		w.set(0, "a", "timeout", 0, 0)
		time.Sleep(time.Minute)
		w.set(0, "a", "timeout", time.Hour, 0)
		w.change(func() { w.down = nil })
		time.Sleep(time.Minute)
		require.Empty(t, w.now().heard)
	})
}

// Set reads the occurrence before the worker has removed it, and copies it afterwards.
func TestAConfirmedOccurrenceIsNotRepeatedByItsReplacement(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		w.set(0, "slow", "after", 2*time.Second, 0)
		time.Sleep(20*7*time.Second - 2*time.Second)
		require.Len(t, w.now().heard["slow/after"], 20)
		require.Len(t, w.occurrences("slow/after"), 20)
	})
}

func TestOccurrencesSurviveTheWorkerThatDeliversThem(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	for name, every := range map[string]time.Duration{"chain": 0, "tick": 7 * time.Second} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, 1, func(t *testing.T, w *world) {
				w.crashWorker()
				w.set(0, "a", name, time.Second, every)
				time.Sleep(time.Minute)
				tries := w.now().heard["a/"+name]
				require.Equal(t, tries[0].ID, tries[1].ID, "the first occurrence comes again")
				require.Greater(t, tries[1].at.Sub(tries[0].at), 7*time.Second, "after more than a period")
				next := tries[0].Due
				for _, h := range w.occurrences("a/" + name) {
					require.True(t, next.Equal(h.Due), "want %v, got %v", next, h.Due)
					next = h.Due.Add(time.Duration(1+h.Missed) * 7 * time.Second)
				}
				require.True(t, next.After(time.Now()))
			})
		})
	}
}

func TestACalendarReminderFiresOnScheduleAndCountsMissedTimes(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		ctx, service := context.Background(), w.nodes[0].reminders
		// The bubble begins at 05:45 in Kathmandu.
		r := reminder.Reminder{Entity: "a", Name: "report", Cron: "47-50,52 5 * * *", Zone: "Asia/Kathmandu", Value: text{"daily"}}
		require.NoError(t, service.Set(ctx, r))
		list, err := service.List(ctx, "a")
		require.NoError(t, err)
		minute := func(n int) time.Time { return time.Date(2000, 1, 1, 0, n, 0, 0, time.UTC) }
		r.At = minute(2)
		require.Equal(t, []reminder.Reminder{r}, list)

		// A release without calendars must fail to decode the value. Otherwise it would deliver the
		// reminder once, and remove it.
		sys, record := w.nodes[0].sys, w.stored()[0]
		_, err = sys.Registry().Decode(sys.Scope(), record.Type, record.Payload)
		require.ErrorContains(t, err, "troupe.reminder.Envelope.v1")

		time.Sleep(time.Until(minute(2)) + time.Second)
		w.change(func() { w.down = errors.New("out of order") })
		time.Sleep(3 * time.Minute)
		w.change(func() { w.down = nil })
		time.Sleep(3 * time.Minute)
		var got [][]any
		for _, h := range w.now().heard["a/report"] {
			got = append(got, []any{h.Due.UTC(), h.Missed, h.Value})
		}
		require.Equal(t, [][]any{{minute(2), 0, r.Value}, {minute(3), 2, r.Value}, {minute(7), 0, r.Value}}, got)
		require.Equal(t, minute(2).AddDate(0, 0, 1), w.stored()[0].Due)
	})
}

func TestSettingTheSameCalendarAgainSkipsAndDoublesNothing(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		start := time.Now().Truncate(time.Minute)
		setAt := func(d time.Duration) {
			time.Sleep(time.Until(start.Add(d)))
			require.NoError(t, w.nodes[0].reminders.Set(context.Background(), reminder.Reminder{Entity: "a", Name: "tick", Cron: "* * * * *"}))
		}
		setAt(30 * time.Second)
		setAt(time.Minute - time.Millisecond) // marked, and not due
		setAt(90 * time.Second)
		w.change(func() { w.down = errors.New("out of order") })
		setAt(130 * time.Second) // overdue
		w.change(func() { w.down = nil })
		setAt(170 * time.Second)
		var due []time.Duration
		for _, h := range w.now().heard["a/tick"] {
			due = append(due, h.Due.Sub(start))
		}
		require.Equal(t, []time.Duration{time.Minute, 2 * time.Minute}, due)
	})
}

// Set reads the reminder before its delivery begins, and writes it after the confirmation.
func TestSettingTheSameCalendarDuringADeliveryKeepsItsID(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		start := time.Now().Truncate(time.Minute)
		for _, at := range []time.Duration{30 * time.Second, 59500 * time.Millisecond} {
			time.Sleep(time.Until(start.Add(at)))
			require.NoError(t, w.nodes[0].reminders.Set(t.Context(), reminder.Reminder{Entity: "slow", Name: "tick", Cron: "* * * * *"}))
		}
		time.Sleep(30 * time.Second)
		require.Len(t, w.occurrences("slow/tick"), 1)
	})
}

func TestARepeatingReminderCanCancelItselfAndBeSetAnew(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		for n := range 2 {
			w.set(0, "a", "last", -time.Second, 5*time.Second)
			time.Sleep(20 * time.Second)
			require.Len(t, w.now().heard["a/last"], n+1)
			require.Empty(t, w.stored())
		}
	})
}
