package tickets_test

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// openWriter returns a writer that has joined at the time 1000 for the given requests, and its first page.
func openWriter(t *testing.T, requests ...tickets.Ticket) (*tickets.Writer, tickets.Page) {
	w := tickets.NewWriter(7)
	var effects []tickets.Effect
	for i, ticket := range requests {
		effects = append(effects, w.Step(1000, tickets.Request{Key: tickets.Key(i + 1), Ticket: ticket})...)
	}
	require.Len(t, effects, 1)
	require.Equal(t, []tickets.Effect{tickets.ReadTop{}}, w.Step(1000, tickets.Published{Row: effects[0].(tickets.Publish).Row}))
	return w, w.Step(1000, tickets.TopRead{})[0].(tickets.WritePage).Page
}

func grant(t *testing.T, w *tickets.Writer) []tickets.Effect {
	require.Equal(t, []tickets.Effect{tickets.ReadSeal{Log: 7}}, w.Step(1000, tickets.PageWritten{}))
	return w.Step(1000, tickets.SealRead{})
}

func TestAPromiseStaysBelowAnUnfinishedAppend(t *testing.T) {
	w, page := openWriter(t, tickets.Ticket{ID: "a", First: 1, Count: 1})
	grant(t, w)
	row := w.Step(5000, tickets.Tick{})[0].(tickets.Publish).Row
	require.Equal(t, tickets.Row{Log: 7, Beat: 5000, Promise: page.Time - 1}, row)
	require.Empty(t, w.Step(5500, tickets.Tick{}), "a heartbeat is under way")
	w.Step(6000, tickets.Published{Row: row})
	w.Step(6000, tickets.Finish{Key: 1})
	row = w.Step(7000, tickets.Flush{Key: 2})[0].(tickets.Publish).Row
	require.EqualValues(t, 7000, row.Promise)
	require.Equal(t, []tickets.Effect{tickets.Flushed{Key: 2}}, w.Step(7000, tickets.Published{Row: row}))
	require.Equal(t, []tickets.Effect{tickets.Flushed{Key: 3}}, w.Step(8000, tickets.Flush{Key: 3}), "nothing new has finished")
}

func TestAnIdleLogRests(t *testing.T) {
	w, _ := openWriter(t, tickets.Ticket{ID: "a", First: 1, Count: 1})
	grant(t, w)
	w.Step(2000, tickets.Finish{Key: 1})
	require.IsType(t, tickets.Withdraw{}, w.Step(tickets.Minute, tickets.Tick{})[0])
	require.Empty(t, w.Step(2*tickets.Minute, tickets.Tick{}))
}

func TestASealedWriterJoinsAgainForItsCallers(t *testing.T) {
	w, page := openWriter(t, tickets.Ticket{ID: "a", First: 1, Count: 1})
	w.Step(1000, tickets.PageWritten{})
	join := w.Step(1000, tickets.SealRead{Seal: 1000})[1].(tickets.Publish)
	w.Step(1000, tickets.Published{Row: join.Row})
	again := w.Step(1000, tickets.TopRead{Top: 9000})[0].(tickets.WritePage).Page
	require.Greater(t, again.Time, tickets.Time(9000))
	require.Equal(t, page.Tickets[0].ID, again.Tickets[0].ID)
	w.Step(1000, tickets.PageWritten{})
	require.Equal(t, []tickets.Effect{tickets.Grant{Key: 1, At: again.End()}}, w.Step(1000, tickets.SealRead{Seal: 1000}), "the old seal no longer counts")
}

func TestABusyLogCollectsTicketsUntilItsNextTick(t *testing.T) {
	ticket := tickets.Ticket{ID: "a", First: 1, Count: 1}
	w, _ := openWriter(t, slices.Repeat([]tickets.Ticket{ticket}, 9)...)
	grant(t, w)
	require.Empty(t, w.Step(2000, tickets.Request{Key: 10, Ticket: ticket}))
	require.Empty(t, w.Step(2000, tickets.Request{Key: 11, Ticket: ticket}))
	require.Len(t, w.Step(2000, tickets.Request{Key: 12, Ticket: ticket})[0].(tickets.WritePage).Page.Tickets, 3)
	grant(t, w)
	require.Empty(t, w.Step(3000, tickets.Request{Key: 13, Ticket: ticket}))
	require.IsType(t, tickets.WritePage{}, w.Step(4000, tickets.Tick{})[1])
}

func TestAPageIsBounded(t *testing.T) {
	for _, idBytes := range []int{1, storekit.IDMax} {
		largest := tickets.Ticket{
			ID: strings.Repeat("x", idBytes), First: persistence.SeqMax - storekit.AppendMax, Count: storekit.AppendMax,
			Bytes: storekit.AppendBytesMax, Latest: time.Time{}.Unix(),
		}
		requests := make([]tickets.Ticket, 2000)
		for i := range requests {
			requests[i] = largest
		}
		w, page := openWriter(t, requests...)
		require.LessOrEqual(t, len(page.Encode()), tickets.PageBytesMax)
		decoded, err := tickets.Decode(page.Time, page.Log, page.Encode())
		require.NoError(t, err)
		require.Equal(t, page, decoded)
		effects := grant(t, w)
		require.Len(t, effects, len(page.Tickets)+1)
		require.IsType(t, tickets.WritePage{}, effects[len(page.Tickets)])
	}
}

func TestAHorizonTakesItsTopFromAnEarlierRead(t *testing.T) {
	var w tickets.Watch
	require.Equal(t, tickets.ReadRegister{}, w.Step(0, tickets.GetHorizon{}))
	require.Equal(t, tickets.ReadRegister{}, w.Step(0, tickets.RegisterRead{Top: 100}))
	require.EqualValues(t, 100, w.Step(0, tickets.RegisterRead{Top: 200}).(tickets.Seen).Horizon.Time)
	w.Step(0, tickets.GetHorizon{})
	w.Step(0, tickets.RegisterRead{Top: 50})
	require.EqualValues(t, 50, w.Step(0, tickets.RegisterRead{Top: 50}).(tickets.Seen).Horizon.Time, "the journal was restored")
}

func TestARowIsRemovedOnlyAfterItsSealIsStored(t *testing.T) {
	var w tickets.Watch
	silent := tickets.RegisterRead{Rows: []tickets.Row{{Log: 1, Beat: 5}}}
	look := func(now tickets.Time) tickets.Effect {
		w.Step(now, tickets.GetHorizon{})
		return w.Step(now, silent)
	}
	require.IsType(t, tickets.Seen{}, look(tickets.Second))
	require.IsType(t, tickets.Seen{}, look(tickets.SealAfter))
	require.Equal(t, tickets.WriteSeal{Row: silent.Rows[0]}, look(tickets.Minute))
	require.Equal(t, tickets.Seen{Err: errTimeout}, w.Step(tickets.Minute, tickets.Written{Err: errTimeout}))
	look(tickets.Minute)
	require.Equal(t, tickets.Withdraw{Row: silent.Rows[0]}, w.Step(tickets.Minute, tickets.Written{}))
}

func TestAWatchThatHasPausedHasNotHeardTheLogs(t *testing.T) {
	var w tickets.Watch
	unheard := func(now, beat tickets.Time) []tickets.Log {
		w.Step(now, tickets.GetHorizon{})
		return w.Step(now, tickets.RegisterRead{Rows: []tickets.Row{{Log: 1, Beat: beat}}}).(tickets.Seen).Horizon.Unheard
	}
	require.Len(t, unheard(tickets.Second, 5), 1)
	require.Len(t, unheard(2*tickets.Second, 5), 1)
	require.Empty(t, unheard(3*tickets.Second, 6))
	require.Empty(t, unheard(4*tickets.Second, 6))
	require.Len(t, unheard(tickets.Minute, 7), 1, "the beat may be almost a minute old")
}

func TestAHeadThatMayBeRemovedExcludesNothing(t *testing.T) {
	h := tickets.Head{Exists: true, Settled: 10, Provisional: 10}
	require.False(t, h.Excludes(5))
	h.Highest = 1
	require.True(t, h.Excludes(10))
	require.False(t, h.Excludes(11))
}

func TestAnEventThatTheHeadIncludesIsLost(t *testing.T) {
	ticket := tickets.Ticket{At: persistence.Offset{Commit: 5}, First: 1, Count: 3}
	event := func(seq uint64) tickets.Event {
		return tickets.Event{Envelope: persistence.Envelope{Event: persistence.Event{Seq: seq}, Offset: ticket.OffsetOf(seq)}}
	}
	r := tickets.Resolution{Ticket: ticket, From: 1, To: 3}
	for r.Next != tickets.Resolved {
		r.Step(tickets.Answer{Events: []tickets.Event{event(1), event(3)}, Head: tickets.Head{Head: persistence.Head{Highest: 3}, Settled: 5}})
	}
	require.EqualValues(t, 2, r.Lost)
}

func TestATicketSelectsWhatItsEventsMayMatch(t *testing.T) {
	at := time.Unix(1000, 500)
	events := []persistence.Event{{Seq: 4, Time: at, Tags: []string{"red"}}, {Seq: 5, Tags: []string{"red", "blue"}}}
	ticket := tickets.For("cart/1", events)
	require.True(t, ticket.MaySelect(persistence.Filter{Kind: "cart", Tag: "blue"}, at))
	require.False(t, ticket.MaySelect(persistence.Filter{Tag: "green"}, time.Time{}))
	require.False(t, ticket.MaySelect(persistence.Filter{Kind: "order"}, time.Time{}))
	require.False(t, ticket.MaySelect(persistence.Filter{}, at.Add(2*time.Second)))
	for i := range 30 {
		events[0].Tags = append(events[0].Tags, fmt.Sprint(i))
	}
	require.True(t, tickets.For("cart/1", events).MaySelect(persistence.Filter{Tag: "blue"}, time.Time{}), "a tag beyond those that are listed")
}

func TestEventsWithoutATimeWaitSinceTheirTicket(t *testing.T) {
	ticket := tickets.For("x", []persistence.Event{{Seq: 1}})
	ticket.At.Commit = uint64(100 * tickets.Second)
	require.Equal(t, time.Unix(100, 0), ticket.Since())
	ticket.Latest = 40
	require.Equal(t, time.Unix(40, 0), ticket.Since())
}

func samplePage() tickets.Page {
	return tickets.Page{Time: 1000, Log: 2, Events: 5, Tickets: []tickets.Ticket{
		{At: persistence.Offset{Commit: 1000, Index: 2<<24 + 2}, ID: "cart/1", First: 300, Count: 3, Bytes: 70, Latest: -1, Tags: []uint32{9}},
	}}
}

func TestAPageKeepsItsStoredFormAndAChangedByteIsDetected(t *testing.T) {
	stored := samplePage().Encode()
	require.Equal(t, "050206636172742f31ac020346010109deb2ac20", hex.EncodeToString(stored))
	for i := range stored {
		stored[i]++
		_, err := tickets.Decode(1000, 2, stored)
		require.ErrorIs(t, err, persistence.ErrCorrupt)
		stored[i]--
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(samplePage().Encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, stored []byte) {
		page, err := tickets.Decode(1000, 2, stored)
		if err != nil {
			require.ErrorIs(t, err, persistence.ErrCorrupt)
			return
		}
		again, err := tickets.Decode(1000, 2, page.Encode())
		require.NoError(t, err)
		require.Equal(t, page, again)
	})
}
