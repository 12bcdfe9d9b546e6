package permit

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// desk drives a queue as the limit's entity does, with its own clock.
type desk struct {
	*Queue
	now time.Time
}

func newDesk(rules Rules) *desk {
	d := &desk{new(Queue), time.Unix(1_800_000_000, 0).UTC()}
	d.apply(Event{Kind: configured, Rules: &rules})
	return d
}

func ticketOf(id string) Ticket { return Ticket{Type: "saga-job", ID: id, Number: 2} }

// request adds a ticket for each id, whose first letter is its key.
func (d *desk) request(ids ...string) {
	for _, id := range ids {
		d.apply(Event{Kind: requested, At: d.now, Ticket: ticketOf(id), Key: id[:1]})
	}
}

func (d *desk) record(kind eventKind, ids ...string) {
	for _, id := range ids {
		d.apply(Event{Kind: kind, At: d.now, Ticket: ticketOf(id)})
	}
}

// serve grants the permits that are due, and returns their ids.
func (d *desk) serve() (ids []string) {
	for _, t := range d.due(d.now) {
		ids = append(ids, t.ID)
	}
	d.record(granted, ids...)
	return ids
}

func TestALongQueueDelaysAnotherKeyByOneTurn(t *testing.T) {
	d := newDesk(Rules{Total: 1})
	for i := range 10_000 {
		d.request(fmt.Sprint("a", i))
	}
	d.request("b0")
	for _, want := range []string{"a0", "b0", "a1", "a2"} {
		require.Equal(t, []string{want}, d.serve())
		require.Empty(t, d.serve())
		d.record(released, want)
	}
}

func TestOneWriteServesTheKeysInTurnUpToTheirBound(t *testing.T) {
	d := newDesk(Rules{Total: 6, PerKey: 3})
	d.request("a1", "a2", "a3", "a4", "b1", "c1", "c2", "c3")
	require.Equal(t, []string{"a1", "b1", "c1", "a2", "c2", "a3"}, d.serve())
	d.record(released, "b1", "c1")
	require.Equal(t, []string{"c3"}, d.serve(), "the key a has three permits")
}

func TestTheRepetitionOfAnAttemptIsServedFirst(t *testing.T) {
	d := newDesk(Rules{Total: 1})
	d.request("a1")
	d.apply(Event{Kind: requested, Ticket: ticketOf("a2"), Key: "a", First: true})
	require.Equal(t, []string{"a2"}, d.serve())
}

func TestAPermitCountsAsAStartUntilAPeriodAfterItsReport(t *testing.T) {
	d := newDesk(Rules{Starts: 2, Period: 10 * time.Second})
	d.request("a1", "a2", "a3", "a4")
	require.Equal(t, []string{"a1", "a2"}, d.serve())
	d.now = d.now.Add(30 * time.Second)
	require.Empty(t, d.serve(), "the grants may still be on their way")

	d.record(started, "a1")
	d.now = d.now.Add(time.Second)
	d.record(released, "a1", "a2")
	for _, want := range []struct {
		after time.Duration
		id    string
	}{{9 * time.Second, "a3"}, {time.Second, "a4"}} {
		require.Equal(t, d.now.Add(want.after), d.nextDue(d.now))
		d.now = d.now.Add(want.after)
		require.Equal(t, []string{want.id}, d.serve())
	}
}

func TestGrantsAreRepeatedUntilTheRelease(t *testing.T) {
	d := newDesk(Rules{Total: 1})
	d.request("a1", "a2")
	for range 3 {
		require.Equal(t, []string{"a1"}, d.serve())
		require.Equal(t, d.now.Add(repeatAfter), d.nextDue(d.now))
		d.now = d.now.Add(repeatAfter)
	}
	d.record(released, "a2", "a1", "a1")
	require.Zero(t, d.nextDue(d.now))
	require.Nil(t, d.keys, "an empty queue keeps nothing")
}

// A second queue is restored from a snapshot before each step, and must make the same decisions.
func TestRandomHistoriesKeepTheRulesAndSurviveSnapshots(t *testing.T) {
	for seed := range uint64(short.Count(200)) {
		r := rand.New(rand.NewPCG(seed, 0))
		d, ids := newDesk(Rules{Total: 3}), []string{"unknown"}
		for i := range 200 {
			stored, err := d.AppendBinary(nil)
			require.NoError(t, err)
			loaded := new(Queue)
			require.NoError(t, loaded.UnmarshalBinary(stored))
			require.Equal(t, d.nextInTurn(batchMax), loaded.nextInTurn(batchMax), "seed %d", seed)
			require.Equal(t, d.due(d.now), loaded.due(d.now), "seed %d", seed)
			require.Equal(t, d.nextDue(d.now), loaded.nextDue(d.now), "seed %d", seed)

			id := ids[r.IntN(len(ids))]
			switch r.IntN(10) {
			case 0:
				d.apply(Event{Kind: configured, Rules: &Rules{r.IntN(5), r.IntN(3), r.IntN(5), 20 * time.Second}})
			case 1, 2, 3:
				ids = append(ids, fmt.Sprintf("%c%d", 'a'+r.IntN(4), i))
				d.apply(Event{Kind: requested, At: d.now, Ticket: ticketOf(ids[len(ids)-1]), Key: ids[len(ids)-1][:1], First: r.IntN(5) == 0})
			case 4:
				d.record([]eventKind{started, started, suspended, restored}[r.IntN(4)], id)
			case 5, 6, 7:
				d.record(released, id)
				ids = slices.DeleteFunc(ids, func(other string) bool { return other == id && id != "unknown" })
			default:
				d.now = d.now.Add(time.Duration(r.IntN(20)) * time.Second)
				d.checkServing(t)
			}
		}
		d.record(released, ids...)
		require.Zero(t, len(d.entries)+d.turns.Len()+d.waiting.Len()+d.holders.Len()+len(d.suspended)+d.unstarted, "seed %d", seed)
	}
}

// checkServing calls serve, and checks that no new permit breaks a rule, and that no waiting ticket
// could have been granted.
func (d *desk) checkServing(t *testing.T) {
	var waited []*entry
	for place := d.waiting.Front(); place != nil; place = place.Next() {
		waited = append(waited, place.Value.(*entry))
	}
	d.serve()
	for _, e := range waited {
		if e.stage == isWaiting {
			require.False(t, d.room(d.now) > 0 && d.hasRoomForKey(e.key.held), "%v waits although there is room", e.Ticket)
		} else {
			require.True(t, d.room(d.now) >= 0 && d.hasRoomForKey(e.key.held-1), "%v breaks a rule", e.Ticket)
		}
	}
}

func TestALongQueueFitsIntoASnapshot(t *testing.T) {
	d, reg := newDesk(Rules{Total: 1}), codec.NewRegistry()
	for i := range 100_000 {
		d.request(fmt.Sprint("a", i))
	}
	require.NoError(t, Register(reg))
	name, stored, err := reg.Encode(codec.Scope{}, nil, d.Queue)
	require.NoError(t, err)
	restored, err := reg.Decode(codec.Scope{}, name, stored)
	require.NoError(t, err)
	require.Equal(t, 100_000, restored.(*Queue).waiting.Len())
}

func TestATruncatedSnapshotIsAnError(t *testing.T) {
	d := newDesk(Rules{Total: 1})
	d.request("a1", "b1")
	stored, err := d.AppendBinary(nil)
	require.NoError(t, err)
	for n := range stored {
		require.Error(t, new(Queue).UnmarshalBinary(stored[:n]), "%d bytes", n)
	}
}
