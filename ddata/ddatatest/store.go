package ddatatest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/ddata"
)

// Store runs the conformance tests for an implementation of ddata.Store. open must return a store,
// and all stores that it returns for the same t must share their records. The tests use data names
// (ddata.Config.Name) that begin with "kit-"; the store must not yet contain records under these
// names.
func Store(t *testing.T, open func(t *testing.T) ddata.Store) {
	for i, check := range []struct {
		rule string
		test func(t *testing.T, open func() ddata.Store, data string)
	}{
		{"records are kept whole", keeps},
		{"only known records are replaced", replaces},
		{"many at once", many},
		{"of several writers, each gets its turn", races},
		{"a context that has ended", ended},
	} {
		t.Run(check.rule, func(t *testing.T) {
			check.test(t, func() ddata.Store { return open(t) }, fmt.Sprint("kit-", i))
		})
	}
}

func record(key string, revision int64, value string) ddata.Record {
	return ddata.Record{Key: key, Revision: revision, Value: []byte(value)}
}

// save calls s.Save with changes, and checks that the conflicting records that it returns equal
// want.
func save(t *testing.T, s ddata.Store, data string, changes []ddata.Replacement, want ...ddata.Record) {
	t.Helper()
	others, err := s.Save(context.Background(), data, changes)
	expect(t, "save", others, err, want)
}

func load(t *testing.T, s ddata.Store, data string, want ...ddata.Record) {
	t.Helper()
	all, err := s.Load(context.Background(), data)
	expect(t, "load", all, err, want)
}

func expect(t *testing.T, what string, got []ddata.Record, err error, want []ddata.Record) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	got = slices.SortedFunc(slices.Values(got), func(a, b ddata.Record) int { return cmp.Compare(a.Key, b.Key) })
	if !slices.EqualFunc(got, want, func(a, b ddata.Record) bool {
		return a.Key == b.Key && a.Revision == b.Revision && bytes.Equal(a.Value, b.Value)
	}) {
		t.Fatalf("%s: got %.500q, want %.500q", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func keeps(t *testing.T, open func() ddata.Store, data string) {
	s := open()
	load(t, s, data)
	odd, long := record("\x00\xff/ä*", 1<<62, "\x00\xff"), record(strings.Repeat("k", 1024), 7, strings.Repeat("v", 1<<20))
	save(t, s, data, []ddata.Replacement{{Record: long}, {Record: odd}})
	load(t, open(), data, odd, long)
	load(t, s, data+"x") // other data is independent
	save(t, s, data+"x", []ddata.Replacement{{Record: record(odd.Key, 2, "x")}})
	load(t, s, data, odd, long)
}

func replaces(t *testing.T, open func() ddata.Store, data string) {
	s := open()
	a, b := record("a", 1, "one"), record("b", 2, "two")
	save(t, s, data, []ddata.Replacement{{Record: a}, {Record: b}})
	next := record("a", 3, "three")
	save(t, s, data, []ddata.Replacement{
		{Record: next, Was: 1},
		{Record: record("b", 4, "four"), Was: 1},
		{Record: record("c", 5, "five"), Was: 1},
	}, b, record("c", 0, ""))
	load(t, s, data, next, b)
	save(t, s, data, []ddata.Replacement{{Record: record("a", 6, "six")}}, next)

	save(t, s, data, []ddata.Replacement{ // removals
		{Record: record("a", 0, ""), Was: 3},
		{Record: record("b", 0, ""), Was: 1},
		{Record: record("c", 0, "")},
	}, b)
	save(t, s, data, []ddata.Replacement{{Record: record("b", 0, "")}}, b)
	load(t, open(), data, b)
	save(t, s, data, []ddata.Replacement{{Record: a}})
	load(t, s, data, a, b)
}

func many(t *testing.T, open func() ddata.Store, data string) {
	var changes []ddata.Replacement
	var want []ddata.Record
	for i := range 1000 {
		want = append(want, record(fmt.Sprintf("key/%04d", i), int64(i+1), fmt.Sprint(i)))
		changes = append(changes, ddata.Replacement{Record: want[i]})
	}
	save(t, open(), data, changes)
	load(t, open(), data, want...)
	save(t, open(), data, changes, want...)
}

// races checks that Save is an atomic compare-and-swap. Several writers increment one stored
// counter concurrently, so a lost update would make the total too low.
func races(t *testing.T, open func() ddata.Store, data string) {
	const writers, additions = 4, 10
	errs := make([]error, writers)
	var group sync.WaitGroup
	for w := range writers {
		s := open()
		group.Go(func() {
			var was ddata.Record
			for n := 0; n < additions && errs[w] == nil; {
				var count [8]byte
				if was.Revision != 0 {
					copy(count[:], was.Value)
				}
				binary.BigEndian.PutUint64(count[:], binary.BigEndian.Uint64(count[:])+1)
				next := ddata.Record{Key: "count", Revision: int64(1 + w + writers*(n+1)), Value: count[:]}
				var others []ddata.Record
				others, errs[w] = s.Save(context.Background(), data, []ddata.Replacement{{Record: next, Was: was.Revision}})
				if len(others) > 0 {
					was = others[0]
				} else {
					was, n = next, n+1
				}
			}
		})
	}
	group.Wait()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
	all, err := open().Load(context.Background(), data)
	if err != nil || len(all) != 1 || binary.BigEndian.Uint64(all[0].Value) != writers*additions {
		t.Fatalf("got %v, %v; want a count of %d", all, err, writers*additions)
	}
}

func ended(t *testing.T, open func() ddata.Store, data string) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := open().Load(ctx, data); err == nil {
		t.Error("Load succeeds")
	}
	if _, err := open().Save(ctx, data, []ddata.Replacement{{Record: record("a", 1, "x")}}); err == nil {
		t.Error("Save succeeds")
	}
}
