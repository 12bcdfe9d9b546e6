package management_test

import (
	"context"
	"encoding/base64"
	"iter"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

const password = "open sesame"

type (
	// login is a state whose Inspect method hides the password.
	login struct{ User, Password string }
	// oldLogin is an earlier type of the state that has an adapter, and lostLogin one that has none.
	oldLogin  login
	lostLogin login
	// maskedLogin hides the password with a marshaler.
	maskedLogin login

	logins struct {
		persistence.StateEffects[login]
	}
)

func (l *login) Inspect() any {
	switch l.User {
	case "panics":
		panic(l.Password)
	case "exits":
		runtime.Goexit()
	}
	return l.User
}

func (*maskedLogin) MarshalJSON() ([]byte, error) { return []byte(`"masked"`), nil }

func (b logins) Decide(_, next login) persistence.Effect[login, login] { return b.Persist(next) }

func startLogins(t *testing.T, n *node, journal *persistence.Memory) {
	reg := n.sys.Registry()
	require.NoError(t, codec.Register[lostLogin](reg, "test.Login.v1"))
	require.NoError(t, codec.Register[oldLogin](reg, "test.Login.v2"))
	require.NoError(t, codec.Register[login](reg, "test.Login.v3"))
	require.NoError(t, codec.Register[maskedLogin](reg, "test.MaskedLogin.v1"))
	adapters, err := persistence.NewAdapters(reg, persistence.FromJournal("test.Login.v2", func(old oldLogin) []login { return []login{login(old)} }))
	require.NoError(t, err)
	_, err = troupe.Attach(n.cl, troupe.Backend{Store: journal}, troupe.Settings{}, func(n *troupe.Node) error {
		_, err := troupe.DurableState(n, "login", logins{}, troupe.EntityConfig[login, login]{Persistence: persistence.Config[login]{Adapters: adapters}})
		return err
	})
	require.NoError(t, err)
}

func (n *node) journalPage(idAndQuery string) adminapi.StoredEvents {
	n.t.Helper()
	return get[adminapi.StoredEvents](n, "/api/v1/persistence/"+idAndQuery)
}

func TestInspectAppliesToEachStoredVersionOfADurableState(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		startLogins(t, n, journal)
		for i, state := range []any{lostLogin{"ada", password}, oldLogin{"bert", password}, login{"panics", password}, login{"cleo", password}} {
			store(t, n, journal, "login/1", uint64(i+1), state)
			require.NotContains(t, n.answer("GET", "/api/v1/entities/login/1?include=all&at="+strconv.Itoa(i+1), nil).Body.String(), password)
		}
		require.NotContains(t, n.answer("GET", "/api/v1/persistence/login/1", nil).Body.String(), password)
		for _, events := range [][]adminapi.StoredEvent{nodes[1].entity("login/1", "").History.Events, n.journalPage("login/1").Events} {
			require.Contains(t, events[0].EventError, "can't convert")
			require.Equal(t, `"bert"`, string(events[1].Event))
			require.Contains(t, events[2].EventError, "has panicked")
			require.Equal(t, `"cleo"`, string(events[3].Event))
		}

		store(t, n, journal, "no-entity", 1, login{"dora", password})
		store(t, n, journal, "no-entity", 2, maskedLogin{"dora", password})
		events := n.journalPage("no-entity").Events
		require.Equal(t, []string{`"dora"`, `"masked"`}, []string{string(events[0].Event), string(events[1].Event)})
		store(t, n, journal, "login/2", 1, login{"exits", password})
		require.Contains(t, n.journalPage("login/2").Error, "Goexit")
	})
}

func startSleeping[S any](t *testing.T, n *node, journal *persistence.Memory, name string) *saga.Sagas[S] {
	s, err := saga.Start(n.cl, saga.Config[S]{Name: name, Journal: journal, Reminders: &reminder.Memory{}, Steps: []saga.Step[S]{saga.Sleep[S]("nap", time.Hour)}})
	require.NoError(t, err)
	return s
}

func TestInspectAppliesToTheStateOfASaga(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		hiding, plain := startSleeping[login](t, nodes[0], journal, "hiding"), startSleeping[oldLogin](t, nodes[0], journal, "plain")
		require.NoError(t, saga.Register(nodes[1].sys.Registry()))
		for user, want := range map[string]string{"ada": `"ada"`, "panics": "has panicked", "exits": "Goexit"} {
			require.NoError(t, hiding.Begin(t.Context(), user, login{user, password}))
			state := string(get[adminapi.SagaDetails](nodes[1], "/api/v1/sagas/hiding/"+user).State)
			require.Contains(t, state, want)
			require.NotContains(t, state, password)
		}
		require.NoError(t, plain.Begin(t.Context(), "ada", oldLogin{"ada", password}))
		encoded := base64.StdEncoding.EncodeToString(get[adminapi.SagaDetails](nodes[0], "/api/v1/sagas/plain/ada").State)
		require.Contains(t, string(nodes[0].journalPage("saga-plain/ada").Events[0].Event), encoded)
		for _, n := range nodes {
			first := string(n.journalPage("saga-hiding/ada").Events[0].Event)
			require.Contains(t, first, "started")
			require.NotContains(t, first, encoded)
		}
	})
}

func TestInspectAppliesWithinAWrapperInTheStateOfASaga(t *testing.T) {
	type order struct{ Card optionalCard }
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		orders := startSleeping[order](t, nodes[0], journal, "order")
		require.NoError(t, orders.Begin(t.Context(), "1", order{optionalCard{inspectedCard{"4711"}}}))
		require.JSONEq(t, `{"Card":"***"}`, string(get[adminapi.SagaDetails](nodes[0], "/api/v1/sagas/order/1").State))
	})
}

func TestEventsWhoseErasureIsPostponedAreNotShown(t *testing.T) {
	inDispatch(t, func(t *testing.T, nodes []*node, d *outboxtest.Dispatch, journal *persistence.Memory) {
		for _, n := range nodes {
			gate, err := retention.Of(n.sys)
			require.NoError(t, err)
			gate.Add(retention.Reader{
				Name: "a stuck publisher", Reads: func(id string) bool { return id == "trip/42" },
				Await: func(context.Context, string, uint64) error { return persistence.ErrUnavailable },
			})
		}
		last := nodes[0].entity("trip/42", "").Stored.Seq
		require.NoError(t, d.Run(t.Context(), "42", outboxtest.Forget{}, outboxtest.Drive{Metres: 7}))
		var kept uint64
		for range journal.Replay(t.Context(), "trip/42", 1, last) {
			kept++
		}
		require.Equal(t, last, kept, "the erasure is postponed")

		for _, n := range nodes {
			history := n.entity("trip/42", "").History
			require.Equal(t, []string{persistence.DeletedName, "trip.Driven.v1"}, namesOf(history.Events))
			require.Equal(t, last, history.Deleted)
			require.Zero(t, n.entity("trip/42", "limit=2").History.Earlier)
			require.Empty(t, n.entity("trip/42", "before="+strconv.FormatUint(last+1, 10)).History.Events)
			require.Contains(t, n.entity("trip/42", "at="+strconv.FormatUint(last, 10)).Stored.Error, "has deleted its events")
			require.True(t, n.entity("trip/42", "at="+strconv.FormatUint(last+1, 10)).Stored.Deleted)
			for _, query := range []string{"", "?from=1&limit=1"} {
				require.Equal(t, persistence.DeletedName, n.journalPage("trip/42" + query).Events[0].Name)
			}
		}
	})
}

// meteredJournal counts the records that are read, and returns err in place of the record with the
// number failing.
type meteredJournal struct {
	persistence.EventReader
	read    atomic.Int64
	failing uint64
	err     error
}

func (j *meteredJournal) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for e, err := range j.EventReader.Replay(ctx, id, from, to) {
			j.read.Add(1)
			if e.Seq == j.failing {
				e, err = persistence.Event{}, j.err
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

func TestADeletionIsFoundInALongHistory(t *testing.T) {
	const length, deletion = 5000, 2500
	journal := &meteredJournal{}
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		fill := func(deletion uint64) {
			memory := persistence.NewMemory()
			for seq := uint64(1); seq <= length; seq++ {
				e := persistence.Event{Seq: seq, Name: "test.Sold", Time: time.Now()}
				if seq == deletion {
					e.Name = persistence.DeletedName
				}
				require.NoError(t, memory.Append(t.Context(), "cart/ada", actor.Epoch{}, []persistence.Event{e}))
			}
			journal.EventReader = memory
		}
		fill(0)
		require.EqualValues(t, 1, n.journalPage("cart/ada?from=1").Events[0].Seq)
		journal.read.Store(0)
		require.EqualValues(t, 101, n.journalPage("cart/ada?from=101").Events[0].Seq)
		require.Less(t, journal.read.Load(), int64(length/4), "the search isn't repeated for each page")

		time.Sleep(time.Second)
		fill(deletion) // as after a failover, the same numbers now belong to other events
		journal.failing, journal.err = deletion-1, persistence.ErrUnavailable
		page := n.journalPage("cart/ada?from=1")
		require.Empty(t, page.Events)
		require.Contains(t, page.Error, "can't check")
		journal.err = persistence.ErrCorrupt
		require.EqualValues(t, deletion, n.journalPage("cart/ada?from=1").Events[0].Seq)
	})
}
