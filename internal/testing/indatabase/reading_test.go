package indatabase

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// table is a state projection that notes each state. It waits while isDown is set.
type table struct {
	isDown atomic.Bool
	mu     sync.Mutex
	seen   []string
}

func (p *table) handle(_ context.Context, s troupe.State[basket], _ projection.Event) error {
	if p.isDown.Load() {
		return persistence.ErrUnavailable
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if row := fmt.Sprint(s.ID, " ", len(s.Value.Items), " ", s.Deleted); !slices.Contains(p.seen, row) { // events may repeat
		p.seen = append(p.seen, row)
	}
	return nil
}

func (p *table) rows() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.seen)
}

func (p *table) on(r release) release {
	return func(n *troupe.Node) (*troupe.Entities[edit], error) {
		baskets := troupe.Must(r(n))
		_, err := troupe.StateProjection(n, "table", baskets, p.handle)
		return baskets, err
	}
}

func TestAProjectionHoldsOutdatedStatesAndErasuresBack(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		var p table
		var want []string
		p.isDown.Store(true)
		s.run(p.on(saved))
		for i := range 40 {
			s.edit("ada", edit{Add: "tea"})
			want = append(want, fmt.Sprint("ada ", i+1, " false"))
		}
		s.edit("bert", edit{Add: "secret"})
		s.edit("bert", edit{Add: "secret"})
		s.edit("bert", edit{Delete: true, Add: "milk"})
		want = append(want, "bert 1 false", "bert 2 false", "bert 0 true")
		require.Len(t, s.stored("ada"), 40)

		s.run(p.on(saved)) // this node learns of the erasure only from the journal, and starts no entity
		require.True(t, s.mentions("bert", "secret"))
		p.isDown.Store(false)
		s.await("the secret is erased", func() bool { return !s.mentions("bert", "secret") })
		require.ElementsMatch(t, want, p.rows())
		require.Equal(t, []string{"milk"}, s.edit("bert", edit{}))
	})
}

func TestAReaderSeesStoredAndInitialStates(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		s.run(eventSourced)
		s.edit("events", edit{Add: "tea"})
		var reader troupe.Reader[basket, basket]
		s.run(func(n *troupe.Node) (baskets *troupe.Entities[edit], err error) {
			withGift := func(e *troupe.Entity) actor.Receiver[edit] {
				return &basketActor{basket{[]string{"gift for " + e.ID()}}}
			}
			baskets = troupe.Must(troupe.Sharded(n, "basket", withGift, sharding.Config[edit]{Save: troupe.InDatabase}))
			reader, err = troupe.NewReader[basket, basket](n, baskets)
			return baskets, err
		})
		gift := basket{[]string{"gift for ada"}}
		want := []troupe.State[basket]{
			{ID: "ada", Value: gift},
			{ID: "ada", Seq: 1, Value: basket{[]string{"gift for ada", "tea"}}},
			{ID: "ada", Seq: 2, Value: gift, Deleted: true},
		}
		edits := []edit{{Add: "tea"}, {Delete: true}}
		for followed, err := range reader.Follow(t.Context(), "ada") {
			require.NoError(t, err)
			require.Equal(t, want[followed.Seq], followed)
			require.Equal(t, followed, troupe.Must(reader.Get(t.Context(), "ada")))
			if followed.Deleted {
				break
			}
			s.edit("ada", edits[followed.Seq])
		}
		_, err := reader.Get(t.Context(), "events")
		require.ErrorContains(t, err, "is a indatabase.itemAdded, not a indatabase.basket")
	})
}

func TestOperatorsSeeTheStoredStatesAndIDs(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		const token = "a token that is long enough for the management API"
		s.run(saved)
		s.edit("ada", edit{Add: "tea"})
		s.run(saved)
		handler, err := management.Handler(s.node.Cluster(), management.Config{Token: token, Journal: s.store})
		require.NoError(t, err)
		for path, want := range map[string]string{
			"/api/v1/entities/basket/ada?include=all": `{"Items":["tea"]}`,
			"/api/v1/persistence?prefix=basket/":      `["basket/ada"]`,
		} {
			request, response := httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil), httptest.NewRecorder()
			request.Header.Set("Authorization", "Bearer "+token)
			handler.ServeHTTP(response, request)
			require.Contains(t, response.Body.String(), want)
		}
	})
}

// The entity continues from its copy, and so never loads. Its erasure must still be completed, and the erased
// item must not return. The reading node has no database.
func TestAnErasureWithBackupsSurvivesTheCrashOfItsHost(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		var p table
		baskets, readers := map[*troupe.Node]*troupe.Entities[edit]{}, map[*troupe.Node]troupe.Reader[basket, basket]{}
		service := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			register(n)
			baskets[n] = troupe.Must(p.on(func(n *troupe.Node) (*troupe.Entities[edit], error) {
				return troupe.Sharded(n, "basket", newBasket, sharding.Config[edit]{Save: troupe.InDatabase, Backups: 1, Role: "host", Shards: 2})
			})(n))
			readers[n], err = troupe.NewReader[basket, basket](n, baskets[n])
			return err
		}, troupetest.Config{StoreRoles: []string{"host"}})
		hosts := []*simtest.Node{service.Add("a", "host"), service.Add("b", "host"), service.Add("c", "host")}
		web := service.Add("web", "web")
		w.Until("all are up", time.Minute, w.AllUp(append(hosts, web)...))
		ask := func(e edit) (b basket, err error) {
			web.Do(func() { b, err = actor.Ask(context.Background(), baskets[service.Node(web)].Ref("ada"), e) })
			return b, err
		}
		journal := &shop{t: w.T(), store: w.Stored()}
		has := func(text string) simtest.Cond {
			return simtest.That(func() bool { return journal.mentions("ada", text) })
		}

		p.isDown.Store(true)
		require.Len(w.T(), troupe.Must(ask(edit{Add: "secret"})).Items, 1)
		w.Until("the secret is saved", time.Minute, has("secret"))
		troupe.Must(ask(edit{Delete: true, Add: "milk"}))
		w.Until("the new state is saved", time.Minute, has("milk"))
		troupe.Must(ask(edit{Add: "jam"}))
		w.Until("the change is saved", time.Minute, has("jam"))
		w.Crash(hosts[slices.IndexFunc(hosts, func(n *simtest.Node) bool { return len(baskets[service.Node(n)].Shards()) > 0 })])
		items, err := ask(edit{})
		for attempt := 0; err != nil && attempt < 30; attempt++ {
			w.Run(time.Second)
			items, err = ask(edit{})
		}
		require.Equal(w.T(), []string{"milk", "jam"}, items.Items, err)
		require.True(w.T(), journal.mentions("ada", "secret"))

		p.isDown.Store(false)
		w.Until("the secret is erased", 3*time.Minute, simtest.That(func() bool { return !journal.mentions("ada", "secret") }))
		var read troupe.State[basket]
		web.Do(func() { read, err = readers[service.Node(web)].Get(context.Background(), "ada") })
		require.Equal(w.T(), items, read.Value, err)
	})
}
