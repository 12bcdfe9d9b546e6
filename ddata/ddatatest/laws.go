package ddatatest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
)

// histories is the number of random sequences of changes and merges against which [Laws] checks
// each merge law.
const histories = 100

// Laws checks that V obeys the merge laws that package ddata relies on, using random histories of
// two to seven replicas. V must be registered in reg.
//
// change must make a random change to value on behalf of replica, which is numbered from 1. It
// returns the new value as next, and as delta the argument that the program would pass to
// ddata.Custom.Merge: either the new value again, or only the changed part.
//
// Values are compared with the method Equal(V) bool if V has one, and otherwise by their encodings.
func Laws[V ddata.Merger[V]](t *testing.T, reg *codec.Registry, change func(random *rand.Rand, replica int, value V) (next, delta V)) {
	for i, law := range []struct {
		rule  string
		check func(l *laws[V], random *rand.Rand)
	}{
		{"values arrive as they were sent", (*laws[V]).arrive},
		{"Merge is commutative", (*laws[V]).commute},
		{"Merge is associative", (*laws[V]).associate},
		{"Merge is idempotent", (*laws[V]).repeat},
		{"Merge leaves both values as they were", (*laws[V]).keep},
		{"the zero value adds nothing", (*laws[V]).startEmpty},
		{"a change is there after a merge", (*laws[V]).change},
		{"replicas converge, whatever happens to messages", (*laws[V]).converge},
	} {
		t.Run(law.rule, func(t *testing.T) {
			for seed := range uint64(histories) {
				l := &laws[V]{t: t, scope: codec.Scope{Registry: reg}, seed: seed, modify: change}
				law.check(l, rand.New(rand.NewPCG(seed, uint64(i))))
			}
		})
	}
}

// laws holds the state of one random history of changes and merges, against which a law is checked.
type laws[V ddata.Merger[V]] struct {
	t      *testing.T
	scope  codec.Scope
	seed   uint64
	modify func(random *rand.Rand, replica int, value V) (next, delta V)

	replicas []V
	wholes   []V // all values that the replicas have had
	deltas   []V // deltas of all changes so far
}

func (l *laws[V]) encode(value V) []byte {
	l.t.Helper()
	_, b, err := l.scope.Registry.Encode(l.scope, nil, value)
	if err != nil {
		l.t.Fatalf("%+v can't be encoded: %v", value, err)
	}
	return b
}

func (l *laws[V]) same(a, b V) bool {
	l.t.Helper()
	if own, ok := any(a).(interface{ Equal(V) bool }); ok {
		return own.Equal(b)
	}
	return bytes.Equal(l.encode(a), l.encode(b))
}

// want fails the test unless two values are the same.
func (l *laws[V]) want(want, got V, how string, args ...any) {
	l.t.Helper()
	if !l.same(want, got) {
		l.t.Fatalf("history %d: %s is\n%+v, want\n%+v", l.seed, fmt.Sprintf(how, args...), got, want)
	}
}

// step makes a random change on a random replica, and returns the old value, the new value and the
// delta.
func (l *laws[V]) step(random *rand.Rand) (was, next, delta V) {
	me := random.IntN(len(l.replicas))
	was = l.replicas[me]
	next, delta = l.modify(random, me+1, was)
	l.replicas[me] = next
	l.wholes, l.deltas = append(l.wholes, next), append(l.deltas, delta)
	return was, next, delta
}

// begin creates two to seven replicas, and applies 20 random changes and some merges to them, which
// produces the values for checking a law.
func (l *laws[V]) begin(random *rand.Rand) {
	l.replicas = make([]V, 2+random.IntN(6))
	for range 20 {
		l.step(random)
		if random.IntN(3) == 0 {
			me := random.IntN(len(l.replicas))
			l.replicas[me] = l.replicas[me].Merge(pick(random, l.wholes))
			l.wholes = append(l.wholes, l.replicas[me])
		}
	}
}

func pick[V any](random *rand.Rand, all []V) V { return all[random.IntN(len(all))] }

// any returns a random whole value or delta from the history.
func (l *laws[V]) any(random *rand.Rand) V {
	if random.IntN(2) == 0 {
		return pick(random, l.deltas)
	}
	return pick(random, l.wholes)
}

func (l *laws[V]) arrive(random *rand.Rand) {
	l.begin(random)
	for range 10 {
		value := l.any(random)
		name, b, err := l.scope.Registry.Encode(l.scope, nil, value)
		if err != nil {
			l.t.Fatalf("%+v can't be encoded: %v", value, err)
		}
		back, err := l.scope.Registry.Decode(l.scope, name, b)
		if err != nil {
			l.t.Fatalf("%+v can't be decoded: %v", value, err)
		}
		l.want(value, back.(V), "what arrives")
	}
}

func (l *laws[V]) commute(random *rand.Rand) {
	l.begin(random)
	for range 10 {
		a, b := l.any(random), l.any(random)
		l.want(a.Merge(b), b.Merge(a), "b.Merge(a), unlike a.Merge(b), of a = %+v and b = %+v,", a, b)
	}
}

func (l *laws[V]) associate(random *rand.Rand) {
	l.begin(random)
	for range 10 {
		a, b, c := l.any(random), l.any(random), l.any(random)
		l.want(a.Merge(b).Merge(c), a.Merge(b.Merge(c)), "a.Merge(b.Merge(c)), unlike a.Merge(b).Merge(c), of a = %+v, b = %+v and c = %+v,", a, b, c)
	}
}

func (l *laws[V]) repeat(random *rand.Rand) {
	l.begin(random)
	for range 10 {
		a, b := l.any(random), l.any(random)
		l.want(a, a.Merge(a), "a value merged with itself")
		l.want(a.Merge(b), a.Merge(b).Merge(b), "a value into which %+v was merged twice", b)
	}
}

func (l *laws[V]) keep(random *rand.Rand) {
	l.begin(random)
	for range 10 {
		a, b := l.any(random), l.any(random)
		wasA, wasB := l.encode(a), l.encode(b)
		a.Merge(b)
		if !bytes.Equal(wasA, l.encode(a)) || !bytes.Equal(wasB, l.encode(b)) {
			l.t.Fatalf("history %d: a.Merge(b) has changed a or b; they are now\n%+v\n%+v", l.seed, a, b)
		}
	}
}

func (l *laws[V]) startEmpty(random *rand.Rand) {
	l.begin(random)
	for range 10 {
		var zero V
		value := pick(random, l.wholes)
		l.want(value, zero.Merge(value), "a value merged into the zero value")
		l.want(value, value.Merge(zero), "a value into which the zero value was merged")
	}
}

// change checks that merging a change's delta, or its result, into the old value produces the new
// value.
func (l *laws[V]) change(random *rand.Rand) {
	l.begin(random)
	for range 10 {
		was, next, delta := l.step(random)
		l.want(next, was.Merge(delta), "%+v after the merge of the change %+v", was, delta)
		l.want(next, was.Merge(next), "%+v after the merge of its next value", was)
	}
}

// converge checks that replicas converge although messages are lost, duplicated and reordered. It
// merges random deltas and whole values into the replicas, and finally merges every delta into each
// replica, in a random order.
func (l *laws[V]) converge(random *rand.Rand) {
	l.begin(random)
	for range 60 {
		me := random.IntN(len(l.replicas))
		switch random.IntN(5) {
		case 0:
			l.step(random)
		case 1:
			l.replicas[me] = l.replicas[me].Merge(pick(random, l.replicas))
		default:
			// Simulates loss, duplication and reordering.
			l.replicas[me] = l.replicas[me].Merge(pick(random, l.deltas))
		}
	}
	var whole V
	for _, value := range l.replicas {
		whole = whole.Merge(value)
	}
	for me, value := range l.replicas {
		var changes V
		for _, at := range random.Perm(len(l.deltas)) {
			value, changes = value.Merge(l.deltas[at]), changes.Merge(l.deltas[at])
		}
		l.want(whole, value, "replica %d, after it has got all changes,", me+1)
		l.want(whole, changes, "the merge of all changes, without any whole value,")
	}
}
