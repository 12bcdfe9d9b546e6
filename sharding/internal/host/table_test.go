package host

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/sharding/internal/life"
	"github.com/troupe-go/troupe/testkit"
)

// sink keeps the messages that it gets.
type sink struct {
	got chan any
}

func (s sink) Deliver(msg any, _ actor.PID) error {
	s.got <- msg
	return nil
}

func (s sink) take() (all []any) {
	for {
		select {
		case m := <-s.got:
			all = append(all, m)
		default:
			return all
		}
	}
}

// newTestTable makes a table with one shard and room for eight messages. The only entity of the
// shard, "e", is the sink.
func newTestTable(t *testing.T) (tab *Table, sh *entitySet, entity sink, wanted *int) {
	sys := testkit.New(t)
	wanted = new(int)
	tab = newTable(sys, Settings{Name: "t", Shards: 1, BufferMax: 8}, countingRegion{wanted: wanted})
	sh = tab.newEntitySet(Grant{Epoch: actor.Epoch{Count: 1}}, nil)
	sh.pid = sys.NewRef("/test/shard", sink{got: make(chan any, 100)})
	entity = sink{got: make(chan any, 100)}
	r := sh.add("e")
	r.note(life.Spawned)
	r.life, _ = r.life.Step(life.Started, life.Facts{})
	r.pid = sys.NewRef("/test/e", entity)
	return tab, sh, entity, wanted
}

// countingRegion counts how often the home of a shard is requested.
type countingRegion struct {
	Region
	wanted *int
}

func (countingRegion) Ref() actor.PID    { return actor.PID{} }
func (r countingRegion) WantHome(uint32) { *r.wanted++ }

func here(msg any) Message  { return Message{ID: "e", Msg: msg} }
func there(msg any) Message { return Message{ID: "e", Msg: msg, hops: 1} }

// Messages from other nodes that arrive after the grant must not overtake those that have
// waited here for the shard.
func TestBufferedMessagesAreNotOvertaken(t *testing.T) {
	tab, sh, entity, wanted := newTestTable(t)
	require.NoError(t, tab.Send(there(1)))
	require.NoError(t, tab.Send(here(2)))
	tab.routes[0].attach(sh, sh.pid)
	require.NoError(t, tab.Send(there(3)))
	require.Empty(t, entity.take())
	require.Equal(t, 1, *wanted, "the region is told once")
	tab.Open(0, actor.PID{})
	require.Equal(t, []any{1, 2, 3}, entity.take())
	require.NoError(t, tab.Send(here(4)))
	require.NoError(t, tab.Send(there(5)))
	require.Equal(t, []any{4, 5}, entity.take())
	require.Zero(t, tab.waiting.Load())
}

// The test follows the stages of a hand-off on the side of the former owner.
func TestTheOldOwnerForwardsHeldMessagesInOrderAfterAHandOff(t *testing.T) {
	tab, sh, entity, _ := newTestTable(t)
	tab.routes[0].attach(sh, sh.pid)
	tab.Open(0, actor.PID{})
	tab.Hold(0)
	require.NoError(t, tab.Send(here("mine, behind the marker")))
	require.NoError(t, tab.Send(there("theirs, before theirs")))
	require.Equal(t, []any{"theirs, before theirs"}, entity.take())
	require.Equal(t, sh.pid, tab.routes[0].quiesce())
	require.NoError(t, tab.Send(there("theirs, too late")))
	require.Empty(t, entity.take())
	sh.records.get("e").buffered = []Message{here("waited for the entity")}
	tab.waiting.Add(1)
	tab.discard(tab.routes[0].detach(sh))

	next := sink{got: make(chan any, 100)}
	tab.Open(0, tab.sys.NewRef("/test/next", next))
	require.NoError(t, tab.Send(here("straight on")))
	var ids []any
	for _, m := range next.take() {
		ids = append(ids, m.(Envelope).Msg)
	}
	require.Equal(t, []any{"waited for the entity", "mine, behind the marker", "theirs, too late", "straight on"}, ids)
	require.Zero(t, tab.waiting.Load())
	require.False(t, tab.Wanted(0))
}

func TestMessagesDoNotGoRoundForEver(t *testing.T) {
	tab, _, _, _ := newTestTable(t)
	next := sink{got: make(chan any, 1)}
	tab.Open(0, tab.sys.NewRef("/test/next", next))
	for hops := range uint8(maxHops) {
		require.NoError(t, tab.Send(Message{ID: "e", hops: hops, sender: Sender{Node: tab.source}}))
		require.Equal(t, []any{Envelope{ID: "e", Hops: hops + 1, Sender: Sender{Node: tab.source}}}, next.take())
	}
	require.Error(t, tab.Send(Message{ID: "e", hops: maxHops}))
	require.Empty(t, next.take())
	require.EqualValues(t, 1, tab.sys.Dropped(actor.DropUnreachable))
}

func TestAClosedRouteDeclaresWhatItDrops(t *testing.T) {
	tab, sh, _, _ := newTestTable(t)
	require.NoError(t, tab.Send(here(1)))
	require.NoError(t, tab.Send(here(2)))
	tab.Close(0)
	require.ErrorIs(t, tab.Send(here(3)), actor.ErrStopped)
	tab.routes[0].attach(sh, sh.pid)
	sh.records.get("e").buffered = []Message{here(4)}
	tab.waiting.Add(1)
	tab.discard(tab.routes[0].detach(sh))
	tab.Open(0, actor.PID{})
	require.ErrorIs(t, tab.Send(here(5)), actor.ErrStopped)
	require.EqualValues(t, 5, tab.sys.Dropped(actor.DropStopped))
	require.Zero(t, tab.waiting.Load())
}

func inboxOf(t *Table) actor.PID { return ref.New(t.sys, "/test/inbox", inbox{t}) }

func TestTheInboxTakesEnvelopesOnly(t *testing.T) {
	tab, _, _, _ := newTestTable(t)
	require.NoError(t, inboxOf(tab).TellFrom(Envelope{ID: "e", Hops: 1, Msg: 1}, actor.PID{}))
	require.Error(t, inboxOf(tab).TellFrom("something else", actor.PID{}))
	require.EqualValues(t, 1, tab.sys.Dropped(actor.DropRefused))
	require.EqualValues(t, 1, tab.waiting.Load())
}

// tracing is a sink that keeps the traces of its messages.
type tracing struct{ sink }

func (s tracing) DeliverTraced(msg any, _ actor.PID, t actor.Trace) error {
	s.got <- []any{msg, t}
	return nil
}

// A trace follows its message to the entity, even if the message has waited or came through another
// region.
func TestTracesReachEntities(t *testing.T) {
	tab, sh, entity, _ := newTestTable(t)
	sh.records.get("e").pid = tab.sys.NewRef("/test/traced", tracing{entity})
	ref := newRefs(tab).get("e")
	ref.Tell(actor.WithTrace(1, "waits"))
	tab.routes[0].attach(sh, sh.pid)
	tab.Open(0, actor.PID{})
	ref.Tell(actor.WithTrace(2, "at once"))
	require.NoError(t, inboxOf(tab).TryTell(actor.WithTrace(Envelope{ID: "e", Hops: 1, Msg: 3}, "from afar")))
	ref.Tell(4)
	require.Equal(t, []any{[]any{1, actor.Trace("waits")}, []any{2, actor.Trace("at once")}, []any{3, actor.Trace("from afar")}, 4}, entity.take())

	next := sink{got: make(chan any, 1)}
	require.NoError(t, tab.Forward(tab.sys.NewRef("/test/region", tracing{next}), Message{ID: "e", Msg: actor.WithTrace(5, "on")}))
	require.Equal(t, []any{[]any{Envelope{ID: "e", Hops: 1, Msg: 5}, actor.Trace("on")}}, next.take())
}

// slowLink is a connection to another node on which two of the messages take a long time to write.
type slowLink struct {
	writing, free chan struct{}
	written       *atomic.Int32
}

func (l slowLink) Deliver(msg any, _ actor.PID) error {
	if msg.(Envelope).Msg == "slow" {
		l.writing <- struct{}{}
		<-l.free
		l.written.Add(1)
	}
	return nil
}

// Senders don't wait for each other's connections, but a hand-off waits for all of them: its
// marker has to come after their messages.
func TestHoldWaitsForWhatIsBeingSent(t *testing.T) {
	tab, _, _, _ := newTestTable(t)
	link := slowLink{writing: make(chan struct{}), free: make(chan struct{}), written: new(atomic.Int32)}
	tab.Open(0, tab.sys.NewRef("/test/far", link))
	var all sync.WaitGroup
	for range 2 {
		all.Go(func() { _ = tab.Send(here("slow")) })
	}
	<-link.writing
	<-link.writing
	held := make(chan struct{})
	all.Go(func() {
		tab.Hold(0)
		close(held)
	})
	for !tab.Wanted(0) {
		require.NoError(t, tab.Send(here("quick")))
	}
	close(link.free)
	<-held
	require.EqualValues(t, 2, link.written.Load())
	all.Wait()
}

func TestAnAskerLearnsWhyItsIDIsRefused(t *testing.T) {
	tab, _, _, _ := newTestTable(t)
	var got error
	ask := tab.sys.Promise(time.Hour, func(_ any, err error) { got = err })
	require.Error(t, tab.Send(Message{ID: strings.Repeat("x", maxID+1), Msg: 1, From: ask.PID()}))
	require.ErrorIs(t, got, actor.ErrDeadLetter)
	require.ErrorContains(t, got, "bytes: want 1 to")
	require.EqualValues(t, 1, tab.sys.Dropped(actor.DropRefused))
}
