package overload_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/overload"
)

// fakeMemory learns what is held only in a collection.
type fakeMemory struct {
	limit, held, live int64
	collections       int
}

func (m *fakeMemory) Limit() int64 { return m.limit }
func (m *fakeMemory) Live() int64  { return m.live }

func (m *fakeMemory) Collect() {
	m.live = m.held
	m.collections++
}

type lookup struct{ Table []byte }

const memoryLimit = 64 << 20

// fill queues a message until the account refuses it, at most 1,000 times. Each copy adds grows bytes to the heap.
func fill(a *overload.Account, m *fakeMemory, msg any, grows int64) (charges []*overload.Charge) {
	var last *overload.Charge
	for len(charges) < 1000 {
		c, fits := a.Charge(last, msg, false)
		if !fits {
			break
		}
		last, charges = c, append(charges, c)
		m.held += grows
	}
	return charges
}

func TestMessagesThatShareASliceAreNotRefusedWhileTheHeapDoesNotGrow(t *testing.T) {
	table := make([]byte, 20<<20)
	for title, msg := range map[string]any{"a value": lookup{table}, "a pointer": &lookup{table}, "behind a field": node{Any: &lookup{table}}} {
		t.Run(title, func(t *testing.T) {
			m := &fakeMemory{limit: memoryLimit, held: 40 << 20}
			a := overload.NewAccountIn(m, 0)
			charges := fill(a, m, msg, 0)
			require.Len(t, charges, 1000)
			require.LessOrEqual(t, m.collections, 24, "the collections grow with the logarithm of the backlog")
			require.Len(t, fill(a, m, sized{1000}, 0), 1000, "other queues have room too")
		})
	}
}

func TestMessagesThatFillTheHeapAreRefused(t *testing.T) {
	m := &fakeMemory{limit: memoryLimit}
	a := overload.NewAccountIn(m, 0)
	for range 2 { // the second backlog is measured anew
		charges := fill(a, m, lookup{make([]byte, 100<<10)}, 100<<10)
		require.InDelta(t, memoryLimit/3, m.held, memoryLimit/16)
		before := m.collections
		neighbours := fill(a, m, lookup{make([]byte, 100<<10)}, 0)
		require.InDelta(t, memoryLimit/16, len(neighbours)*100<<10, 200<<10, "another queue gets its usual share")
		charges = append(charges, neighbours...)
		require.Equal(t, before, m.collections, "a refusal needs no further collection")
		for _, c := range charges {
			c.Release()
		}
		m.held, m.live = 0, 0
	}
}

func TestDataOneStepOutsideAMessageCountsOnlyWhereTheHeapCanOverruleIt(t *testing.T) {
	m, body := &fakeMemory{limit: memoryLimit}, string(make([]byte, 10_000))
	for _, msg := range []any{node{Any: &lookup{[]byte(body)}}, node{Names: []string{body}}} {
		require.InDelta(t, 10_000, overload.NewAccountIn(m, 0).SizeOf(msg), 300)
		require.Less(t, overload.NewAccountIn(m, memoryLimit/4).SizeOf(msg), int64(300))
	}
}

func TestAFreeHeapLiftsNeitherAChosenLimitNorADeclaredSize(t *testing.T) {
	m := &fakeMemory{limit: memoryLimit}
	require.Len(t, fill(overload.NewAccountIn(m, memoryLimit/4), m, lookup{make([]byte, 1<<20)}, 0), 8)
	require.Len(t, fill(overload.NewAccountIn(m, 0), m, sized{1 << 20}, 0), 8)
	require.Zero(t, m.collections)
}

func TestAQueueOfUnseenContentsStopsGrowingWhenItHasFilledTheHeap(t *testing.T) {
	for title, c := range map[string]struct {
		msg         any
		before, now int64 // percent of the memory in use
		fits        bool
	}{
		"the heap is nearly full":        {node{Next: &node{}}, 10, 85, false},
		"the heap has room":              {node{Next: &node{}}, 10, 75, true},
		"the heap was full before":       {node{Next: &node{}}, 90, 95, true},
		"the messages hold nothing more": {lookup{}, 10, 85, true},
	} {
		t.Run(title, func(t *testing.T) {
			m := &fakeMemory{limit: memoryLimit, live: memoryLimit * c.before / 100}
			a := overload.NewAccountIn(m, 0)
			charges := fill(a, m, c.msg, 0)
			m.live = memoryLimit * c.now / 100
			_, fits := a.Charge(charges[0], c.msg, false)
			require.Equal(t, c.fits, fits)
			_, fits = a.Charge(nil, c.msg, false)
			require.True(t, fits, "a queue without a backlog")
		})
	}
}
