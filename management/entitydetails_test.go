package management_test

import (
	"context"
	"encoding/json"
	"iter"
	"math"
	"net/url"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

const pin = "4711"

// inDispatch runs f with the trip 42, which has two events and a reminder.
func inDispatch(t *testing.T, f func(t *testing.T, nodes []*node, d *outboxtest.Dispatch, journal *persistence.Memory)) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal, Writes: true}, func(t *testing.T, nodes []*node) {
		d, err := outboxtest.OpenDispatch(journal, nodes[0].cl, nodes[1].cl)
		require.NoError(t, err)
		time.Sleep(30 * time.Second) // in virtual time, let the couriers start
		require.NoError(t, d.Run(t.Context(), "42", outboxtest.Request{Rider: "ada", PIN: pin}, outboxtest.Drive{Metres: 300}))
		f(t, nodes, d, journal)
	})
}

func (n *node) entity(name, query string) adminapi.EntityDetails {
	n.t.Helper()
	synctest.Wait() // an entity may still be working after its reply, and so may a member after a join
	return get[adminapi.EntityDetails](n, "/api/v1/entities/"+url.PathEscape(name)+"?include=all&"+query)
}

func (n *node) manage(cfg management.Config) {
	var err error
	n.handler, err = management.Handler(n.cl, cfg)
	require.NoError(n.t, err)
}

func namesOf(events []adminapi.StoredEvent) (names []string) {
	for _, e := range events {
		names = append(names, e.Name)
	}
	return names
}

func activated(nodes []*node) (sum uint64) {
	for _, n := range nodes {
		for _, region := range component.All[sharding.Region](n.sys) {
			sum += region.Stats().Activated + region.Stats().ShardsStarted
		}
	}
	return sum
}

func TestEveryNodeShowsAnEntity(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, d *outboxtest.Dispatch, _ *persistence.Memory) {
		ids := []string{"42", "a/b/", "..", "50% of ü ?#", "%2F", "\x1b[0m<b>"}
		for _, id := range ids[1:] {
			require.NoError(t, d.Run(t.Context(), id, outboxtest.Request{Rider: "ada", PIN: pin}, outboxtest.Drive{Metres: 300}))
		}
		check := func(n *node) {
			for _, id := range ids {
				e := n.entity("trip/"+id, "")
				require.Equal(t, id, e.ID)
				require.True(t, e.Host.Runs, id)
				require.Equal(t, d.Trips.Locate(id).Node.Addr, e.Host.Node)
				require.JSONEq(t, `{"Rider":"ada","Metres":300,"Fare":0}`, string(e.Stored.State))
				require.Equal(t, []string{"trip.Requested.v1", "trip.Driven.v1"}, namesOf(e.History.Events))
				require.Equal(t, e.History.Highest, e.Stored.Seq)
				require.Equal(t, "no-driver", e.Reminders.Reminders[0].Name)
				all, err := json.Marshal(e)
				require.NoError(t, err)
				require.NotContains(t, string(all), `"`+pin)

				past := n.entity("trip/"+id, "at="+strconv.FormatUint(e.History.Events[0].Seq, 10))
				require.JSONEq(t, `{"Rider":"ada","Metres":0,"Fare":0}`, string(past.Stored.State))
			}
		}
		check(nodes[0])
		check(nodes[1])
		third := openNode(t, nodes[0].net, "c:1", management.Config{Token: token})
		defer func() { _ = third.sys.Stop(context.Background()) }()
		<-third.cl.Up().Done()
		synctest.Wait()
		third.refuses(404, "[trip] not found", "/api/v1/entities/trip/42")
		third.refuses(404, "[tea] not found on any member", "/api/v1/entities/tea/42?include=all")
		check(third)
		_, err := sharding.Start(third.cl, sharding.Config[any]{Name: "trip", ProxyOnly: true})
		require.NoError(t, err)
		check(third)
		require.Contains(t, third.entity("trip/42", "node=c:1").Reminders.Error, "can't host the type")
	})
}

func TestReadingAnEntityStartsAndChangesNothing(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, d *outboxtest.Dispatch, journal *persistence.Memory) {
		put[adminapi.Message](nodes[0], "/api/v1/entities/trip/42?operation=Stop")
		time.Sleep(time.Minute)
		before := activated(nodes)
		ids, err := journal.IDs(t.Context(), "trip/", "", 10)
		require.NoError(t, err)
		for _, n := range nodes {
			stopped, unknown := n.entity("trip/42", ""), n.entity("trip/43", "")
			require.Equal(t, &adminapi.EntityHost{Node: d.Trips.Locate("42").Node.Addr}, stopped.Host)
			require.JSONEq(t, `{"Rider":"ada","Metres":300,"Fare":0}`, string(stopped.Stored.State))
			require.Equal(t, &adminapi.EntityHost{}, unknown.Host)
			require.Equal(t, &adminapi.EntityState{}, unknown.Stored)
			require.Empty(t, unknown.History.Events)
		}
		time.Sleep(time.Second)
		require.Equal(t, before, activated(nodes))
		after, err := journal.IDs(t.Context(), "trip/", "", 10)
		require.NoError(t, err)
		require.Equal(t, ids, after)
	})
}

func TestDeletedEntitiesAndDurableStatesAreShown(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, d *outboxtest.Dispatch, _ *persistence.Memory) {
		require.NoError(t, d.Run(t.Context(), "42", outboxtest.Forget{}))
		e := nodes[0].entity("trip/42", "")
		require.True(t, e.Stored.Deleted)
		require.Nil(t, e.Stored.State)
		require.Equal(t, []string{persistence.DeletedName}, namesOf(e.History.Events))
		require.Equal(t, e.History.Events[0].Seq-1, e.History.Deleted)
		require.Zero(t, e.Reminders.Total)
		require.Contains(t, nodes[0].entity("trip/42", "at=1").Stored.Error, states.ErrGone.Error())

		for _, name := range []string{"Bert", "Cleo"} {
			_, err := actor.Ask(t.Context(), d.Drivers.Ref("7"), outboxtest.Rename{Name: name})
			require.NoError(t, err)
		}
		require.JSONEq(t, `{"Name":"Cleo"}`, string(nodes[0].entity("driver/7", "").Stored.State))
		require.JSONEq(t, `{"Name":"Bert"}`, string(nodes[1].entity("driver/7", "at=1").Stored.State))
		require.Contains(t, nodes[1].entity("driver/7", "at=99").Stored.Error, "isn't stored yet")
	})
}

func TestTheHistoryOfAnEntityHasPages(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, d *outboxtest.Dispatch, _ *persistence.Memory) {
		var want []string
		for fare := 100; fare < 200; fare++ { // each event is followed by the record of a message
			require.NoError(t, d.Run(t.Context(), "42", outboxtest.Charge{Fare: fare}))
			want = append(want, `{"Fare":`+strconv.Itoa(fare)+`}`)
		}
		for _, limit := range []int{7, 51, 1000} {
			var got []string
			for query, pages := "", 1; ; pages++ {
				page := nodes[0].entity("trip/42", "limit="+strconv.Itoa(limit)+query).History
				var texts []string
				for _, e := range page.Events {
					texts = append(texts, string(e.Event))
				}
				got = append(texts, got...)
				if page.Earlier == 0 {
					require.Equal(t, (102+limit-1)/limit, pages)
					break
				}
				query = "&before=" + strconv.FormatUint(page.Earlier, 10)
			}
			require.Equal(t, want, got[2:])
		}
		for query, text := range map[string]string{"at=0": "from 1 on", "before=x": "from 1 on", "limit=0": "from 1 to 1000", "include=state,mood": "want all, or some of"} {
			nodes[0].refuses(400, text, "/api/v1/entities/trip/42?"+query)
		}
	})
}

func TestStuckMessagesAndFailingRemindersOfAnEntityAreShown(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, d *outboxtest.Dispatch, _ *persistence.Memory) {
		require.NoError(t, d.Run(t.Context(), "42", outboxtest.Charge{Fare: outboxtest.Unlucky}))
		require.NoError(t, d.Run(t.Context(), "43", outboxtest.Request{Rider: "ada", Patience: time.Second}, outboxtest.Charge{Fare: 5}))
		time.Sleep(30 * time.Second)
		for _, n := range nodes {
			require.Len(t, n.entity("account/ada", "").Stuck.Messages, 2)
			require.Equal(t, &adminapi.EntityMessages{Messages: []adminapi.StuckMessage{}}, n.entity("trip/44", "").Stuck)
			e := n.entity("trip/42", "")
			require.Len(t, e.Stuck.Messages, 1)
			require.Equal(t, "account/ada", e.Stuck.Messages[0].To)
			require.Contains(t, e.Stuck.Messages[0].Cause, "no exchange rate")
			require.Zero(t, e.Reminders.Reminders[0].Failures)
			require.Positive(t, n.entity("trip/43", "").Reminders.Reminders[0].Failures)
		}
	})
}

// censor is a journal that shows no riders.
type censor struct{ persistence.EventReader }

func (c censor) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for e, err := range c.EventReader.Replay(ctx, id, from, to) {
			if e.Name == "trip.Requested.v1" {
				e.Payload = []byte{0x80} // an empty map
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

func TestAStateShowsNoMoreThanTheEventsThatMayBeRead(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, _ *outboxtest.Dispatch, journal *persistence.Memory) {
		for _, n := range nodes {
			require.Contains(t, n.answer("GET", "/api/v1/entities/trip/42", nil).Body.String(), `"Rider":"ada"`)
			get[adminapi.Entity](n, "/api/v1/entities/trip/42?include=place") // fails for any further field

			n.manage(management.Config{Token: token})
			get[adminapi.Entity](n, "/api/v1/entities/trip/42")
			e := n.entity("trip/42", "at=1")
			require.Contains(t, e.Stored.Error, "ask a node that has a store")
			require.Contains(t, e.History.Error, "ask a node that has a store")
			require.True(t, e.Host.Runs)

			n.manage(management.Config{Token: token, Journal: persistence.NewMemory()})
			e = n.entity("trip/42", "")
			require.Nil(t, e.Stored.State)
			require.Contains(t, e.Stored.Error, "has stored events, but in another journal")

			n.manage(management.Config{Token: token, Journal: censor{journal}})
			require.JSONEq(t, `{"Rider":"","Metres":300,"Fare":0}`, string(n.entity("trip/42", "").Stored.State))
		}
	})
}

func TestAnEntityIsMissingOnlyIfItsOwnJournalHasNothing(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, _ *outboxtest.Dispatch, journal *persistence.Memory) {
		for name, shown := range map[string]persistence.EventReader{"the same": journal, "a wrapper": censor{journal}, "another": persistence.NewMemory()} {
			for _, n := range nodes {
				n.manage(management.Config{Token: token, Journal: shown})
				missing := n.entity("trip/43", "")
				require.Equal(t, &adminapi.EntityState{}, missing.Stored, name)
				require.Equal(t, &adminapi.EntityHistory{Events: []adminapi.StoredEvent{}}, missing.History, name)
				require.False(t, missing.Host.Runs, name)

				stored := n.entity("trip/42", "").Stored
				require.Equal(t, name == "another", stored.Error != "", name)
				require.Equal(t, name == "another", stored.State == nil, name)
			}
		}
	})
}

// gauge is an entity in memory, and also a state.
type gauge struct{ secret string }

func (*gauge) Receive(ctx *actor.Context, m add) { actor.Reply(ctx, m, 0) }
func (*gauge) Inspect() any                      { return map[string]float64{"level": math.NaN()} }

func TestEntitiesWithoutAReaderOfStatesAreShown(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		for _, n := range nodes {
			gauges, err := sharding.Start(n.cl, sharding.Config[add]{
				Name: "gauge", PassivateAfter: time.Minute, New: func(*sharding.Entity) actor.Receiver[add] { return &gauge{} },
			})
			require.NoError(t, err)
			_, err = actor.Ask(t.Context(), gauges.Ref("a/\xff"), add{})
			require.NoError(t, err)
		}
		store(t, nodes[0], journal, "cart/ada", 1, sold{Pens: 3})
		for _, n := range nodes {
			e := n.entity("gauge/a/\xff", "")
			require.JSONEq(t, `{"level":"NaN"}`, string(e.Host.Actor.State))
			require.Equal(t, &adminapi.EntityState{}, e.Stored)
			require.Contains(t, get[adminapi.Inspection](n, "/api/v1/actors/sharding/gauge/a%252F%25FF").StateError, "NaN")

			e = n.entity("cart/ada", "")
			require.Contains(t, e.Stored.Error, "only the program can compute this state")
			require.Equal(t, []string{"test.Sold"}, namesOf(e.History.Events))
		}
		for range 30 { // reading doesn't keep an entity from passivating
			time.Sleep(5 * time.Second)
			nodes[0].entity("gauge/a/\xff", "")
		}
		require.False(t, nodes[0].entity("gauge/a/\xff", "").Host.Runs)
	})
}

// moody has a state whose marshaler behaves differently for each id.
type moody struct {
	id      string
	release chan struct{}
}

func (m moody) StateAt(_ context.Context, id string, _ uint64) (states.State, error) {
	if id == "inspected" {
		return states.State{Value: gauge{"secret"}, Seq: 1}, nil
	}
	return states.State{Value: moody{id, m.release}, Seq: 1}, nil
}

func (m moody) MarshalJSON() ([]byte, error) {
	if m.id == "exits" {
		runtime.Goexit()
	}
	<-m.release
	return []byte("1"), nil
}

func TestAStateThatMisbehavesAffectsOnlyItsOwnPart(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		n, release := nodes[0], make(chan struct{})
		require.NoError(t, states.Set(n.sys, "cart", moody{release: release}))
		for _, id := range []string{"inspected", "exits", "blocks"} {
			store(t, n, journal, "cart/"+id, 1, sold{Pens: 3})
		}
		require.JSONEq(t, `{"level":"NaN"}`, string(n.entity("cart/inspected", "").Stored.State))
		require.Contains(t, n.entity("cart/exits", "").Stored.Error, "Goexit")
		for range 8 {
			e := n.entity("cart/blocks", "")
			require.Contains(t, e.Stored.Error, "no result within 5s")
			require.Len(t, e.History.Events, 1)
		}
		require.Contains(t, n.entity("cart/blocks", "").Stored.Error, "8 earlier reads")
		close(release)
		require.Equal(t, "1", string(n.entity("cart/blocks", "").Stored.State))
	})
}

func TestAStateThatWasNotAskedForHardlyDelaysThePlace(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		n, release := nodes[0], make(chan struct{})
		defer close(release)
		require.NoError(t, states.Set(n.sys, "cart", moody{release: release}))
		store(t, n, journal, "cart/blocks", 1, sold{Pens: 3})
		began := time.Now()
		e := get[adminapi.EntityDetails](n, "/api/v1/entities/cart/blocks")
		require.Less(t, time.Since(began), time.Second)
		require.Equal(t, "blocks", e.ID)
		require.Contains(t, e.Stored.Error, "no result within 500ms")
	})
}
