package remindertest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// all is the range of slices that covers every entity.
var all = reminder.Slices{To: persistence.SliceCount - 1}

// Store runs the conformance tests against s. The tests use reminder kinds that begin with "kit-",
// and s must not yet contain reminders of those kinds.
func Store(t *testing.T, s reminder.Store) {
	for i, check := range []struct {
		rule string
		test func(t *testing.T, s reminder.Store, kind string)
	}{
		{"reminders are kept whole, and replaced by name", keeps},
		{"the next ones come in the order of their times", next},
		{"an outcome applies only to the occurrence that was delivered", updates},
		{"after many changes everything is as it should be", matchesModel},
		{"a context that has ended", ended},
	} {
		t.Run(check.rule, func(t *testing.T) { check.test(t, s, fmt.Sprint("kit-", i)) })
	}
}

func ended(t *testing.T, s reminder.Store, kind string) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := s.Set(ctx, kind, record("x", "y", 1)); err == nil {
		t.Error("Set succeeds")
	}
	if _, err := s.Next(ctx, kind, all, 1); err == nil {
		t.Error("Next succeeds")
	}
}

// record returns a test reminder that is due the given number of seconds after a fixed time. The
// revision, payload and other fields are also derived from second.
func record(entity, name string, second int) reminder.Record {
	due := time.Date(2026, 3, 1, 12, 0, second, 123456789, time.UTC)
	r := reminder.Record{Key: reminder.Key{Entity: entity, Name: name}, Revision: fmt.Sprintf("r%d", second),
		Occurrence: reminder.Occurrence{Due: due, At: due.Add(time.Duration(second%3) * time.Nanosecond), Tries: second % 5}}
	if second%2 == 1 {
		r.Every, r.Type, r.Payload = time.Duration(second)*time.Hour, "kit.Value.v1", []byte{0, 0xff, byte(second)}
	}
	return r
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same(a, b reminder.Record) bool {
	return a.Key == b.Key && a.Revision == b.Revision && a.Every == b.Every && a.Type == b.Type && bytes.Equal(a.Payload, b.Payload) &&
		a.Due.Equal(b.Due) && a.At.Equal(b.At) && a.Tries == b.Tries
}

func wantRecords(t *testing.T, what string, got []reminder.Record, err error, want ...reminder.Record) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if !slices.EqualFunc(got, want, same) {
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

func keeps(t *testing.T, s reminder.Store, kind string) {
	ctx := context.Background()
	list := func(kind, entity string, want ...reminder.Record) {
		t.Helper()
		got, err := s.List(ctx, kind, entity)
		wantRecords(t, "list "+entity, got, err, want...)
	}
	list(kind, "x")
	long := strings.Repeat("ü", 85)
	for _, r := range []reminder.Record{record("x", "two", 2), record("x", "Three", 3), record("x", "a", 1), record("x'; --", long, 5), record(long, "a", 4)} {
		must(t, s.Set(ctx, kind, r))
	}
	must(t, s.Set(ctx, kind+"-other", record("x", "a", 9)))
	list(kind, "x", record("x", "Three", 3), record("x", "a", 1), record("x", "two", 2))
	list(kind, "x'; --", record("x'; --", long, 5))
	list(kind, long, record(long, "a", 4))
	list(kind+"-other", "x", record("x", "a", 9))

	must(t, s.Set(ctx, kind, record("x", "Three", 4)))
	must(t, s.Set(ctx, kind, record("x", "a", 7)))
	for _, want := range []bool{true, false} {
		if found, err := s.Cancel(ctx, kind, reminder.Key{Entity: "x", Name: "two"}); err != nil || found != want {
			t.Fatalf("cancel: %v, %v, want %v", found, err, want)
		}
	}
	list(kind, "x", record("x", "Three", 4), record("x", "a", 7))
	list(kind+"-other", "x", record("x", "a", 9))
}

func next(t *testing.T, s reminder.Store, kind string) {
	ctx := context.Background()
	var byTime []reminder.Record
	for i := range 20 {
		byTime = append(byTime, record(fmt.Sprintf("e%d", i%7), fmt.Sprint(i), i))
	}
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(len(byTime)) {
		must(t, s.Set(ctx, kind, byTime[i]))
	}
	must(t, s.Set(ctx, kind+"-other", record("e1", "other", 0)))
	got, err := s.Next(ctx, kind, all, 5)
	wantRecords(t, "the next 5", got, err, byTime[:5]...)
	got, err = s.Next(ctx, kind, all, 100)
	wantRecords(t, "all", got, err, byTime...)
	slice := persistence.SliceOf("e3")
	got, err = s.Next(ctx, kind, reminder.Slices{From: slice, To: slice}, 2)
	wantRecords(t, "two of one slice", got, err, byTime[3], byTime[10])
	var parts []reminder.Record
	for _, in := range []reminder.Slices{{To: slice - 1}, {From: slice, To: all.To}} {
		got, err = s.Next(ctx, kind, in, 100)
		must(t, err)
		parts = append(parts, got...)
	}
	slices.SortFunc(parts, func(a, b reminder.Record) int { return a.At.Compare(b.At) })
	wantRecords(t, "two parts", parts, nil, byTime...)
}

// outcome returns the Change that replaces r's occurrence with next.
func outcome(r reminder.Record, next reminder.Occurrence) reminder.Change {
	return reminder.Change{Key: r.Key, Revision: r.Revision, Due: r.Due, Next: next}
}

func updates(t *testing.T, s reminder.Store, kind string) {
	ctx := context.Background()
	a, b, c := record("x", "a", 1), record("x", "b", 2), record("x", "c", 3)
	for _, r := range []reminder.Record{a, b, c} {
		must(t, s.Set(ctx, kind, r))
	}
	otherRevision, otherTime := b, c
	otherRevision.Revision = "r0"
	otherTime.Due = otherTime.Due.Add(time.Nanosecond)
	later := c
	later.Occurrence = record("", "", 30).Occurrence
	for range 2 { // a repetition does no harm
		must(t, s.Update(ctx, kind+"-other", []reminder.Change{outcome(a, reminder.Occurrence{})}))
		must(t, s.Update(ctx, kind, []reminder.Change{
			outcome(otherTime, reminder.Occurrence{}), outcome(otherRevision, later.Occurrence), outcome(record("y", "gone", 1), later.Occurrence),
		}))
	}
	got, err := s.Next(ctx, kind, all, 10)
	wantRecords(t, "after outcomes of others", got, err, a, b, c)
	for range 2 {
		must(t, s.Update(ctx, kind, []reminder.Change{outcome(a, reminder.Occurrence{}), outcome(c, later.Occurrence)}))
		got, err = s.Next(ctx, kind, all, 10)
		wantRecords(t, "after the outcomes", got, err, b, later)
	}
	must(t, s.Update(ctx, kind, nil))

	var many []reminder.Change // most of them for reminders that are gone
	for i := range 1200 {
		many = append(many, outcome(record("x", fmt.Sprint(i), i), record("", "", 40+i%2).Occurrence))
	}
	many[700], many[1100] = outcome(b, reminder.Occurrence{}), outcome(later, c.Occurrence)
	must(t, s.Update(ctx, kind, many))
	got, err = s.Next(ctx, kind, all, 10)
	wantRecords(t, "after many outcomes", got, err, c)
}

// matchesModel applies random operations to the store and to a map, and checks that both end up
// with the same reminders.
func matchesModel(t *testing.T, s reminder.Store, kind string) {
	ctx, random, want := context.Background(), rand.New(rand.NewPCG(1, 1)), map[reminder.Key]reminder.Record{}
	for i := range 60 {
		r := record(fmt.Sprint("e", random.IntN(3)), fmt.Sprint(random.IntN(4)), i)
		old, found := want[r.Key]
		switch random.IntN(4) {
		case 0:
			if got, err := s.Cancel(ctx, kind, r.Key); err != nil || got != found {
				t.Fatalf("cancel: %v, %v, want %v", got, err, found)
			}
			delete(want, r.Key)
		case 1:
			must(t, s.Update(ctx, kind, []reminder.Change{outcome(old, r.Occurrence)}))
			if found {
				old.Occurrence = r.Occurrence
				want[r.Key] = old
			}
		default:
			must(t, s.Set(ctx, kind, r))
			want[r.Key] = r
		}
	}
	sorted := slices.SortedFunc(maps.Values(want), func(a, b reminder.Record) int { return cmp.Compare(a.At.UnixNano(), b.At.UnixNano()) })
	got, err := s.Next(ctx, kind, all, 100)
	wantRecords(t, "all", got, err, sorted...)
}
