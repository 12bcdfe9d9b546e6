package postgres_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// These types form the service that the runbook tests operate. Its accounts book keys, on a command or
// on a reminder, and an exactly-once projection adds a row to the table booked for each event.
type (
	book struct {
		actor.Returns[bool]
		Key string
	}
	booked  struct{ Key string }
	account struct {
		persistence.Effects[[]string, booked]
	}
)

const accounts = 4

func (a account) Decide(keys []string, command any) persistence.Effect[[]string, booked] {
	once := func(key string) persistence.Effect[[]string, booked] {
		if slices.Contains(keys, key) {
			return a.None()
		}
		return a.Persist(booked{key})
	}
	switch m := command.(type) {
	case book:
		return persistence.Reply(once(m.Key), m, true)
	case reminder.Delivery:
		return persistence.Reply(once(m.Name), m, reminder.Done{})
	}
	return a.Unhandled()
}

func (account) Evolve(keys []string, e booked) []string { return append(keys, e.Key) }

var quickly = actor.Backoff{Min: 50 * time.Millisecond, Max: 500 * time.Millisecond}

// shop is the service together with its customers, who remember which orders were acknowledged.
type shop struct {
	t    *testing.T
	node *shopNode // nil while the service is stopped

	mu           sync.Mutex
	sent         int
	acknowledged []string
}

type shopNode struct {
	sys       *actor.System
	store     *postgres.Store
	db        *sql.DB
	reminders *reminder.Service[any]
	account   func(id string) actor.Ref[any]
	stop      func()
	stopLoad  func()
}

// openShop sets the service up in an empty database, and starts it. Each account gets a reminder that
// isn't due during the test. The caller must stop the shop before the cleanups stop its servers.
func openShop(t *testing.T, url string) *shop {
	query(t, url, "CREATE TABLE booked (key text NOT NULL)")
	s := &shop{t: t}
	s.start(url)
	for i := range accounts {
		require.NoError(t, s.node.reminders.Set(t.Context(), reminder.Reminder{Entity: fmt.Sprint(i), Name: "next year", At: time.Now().AddDate(1, 0, 0)}))
	}
	return s
}

// start starts a node and the load on it.
func (s *shop) start(url string) {
	t, ctx := s.t, context.Background()
	registry, log := codec.NewRegistry(), zerolog.New(zerolog.NewTestWriter(t)).Level(zerolog.ErrorLevel)
	require.NoError(t, codec.Register[booked](registry, "shop.Booked.v1"))
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log, Registry: registry})
	require.NoError(t, err)
	n := &shopNode{sys: sys, store: open(t, url, postgres.Config{Writers: 2, Readers: 2})}
	n.db = connectSQL(t, url+"&target_session_attrs=read-write&default_query_exec_mode=cache_describe")
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	require.NoError(t, err)
	n.stop = func() { require.NoError(t, errors.Join(sys.Stop(ctx), n.store.Close(), n.db.Close())) }
	s.node = n

	entities, err := sharding.Start(cl, sharding.Config[any]{Name: "account", New: func(e *sharding.Entity) actor.Receiver[any] {
		return persistence.New(account{}, persistence.Config[[]string]{ID: "account/" + e.ID(), Epoch: e.Epoch(), Journal: n.store})
	}})
	require.NoError(t, err)
	n.account = entities.Ref
	n.reminders, err = reminder.New(sys, reminder.Config[any]{Name: "account", Store: &reminder.SQL{DB: n.db}, Workers: 2, Retry: quickly})
	require.NoError(t, err)
	require.NoError(t, n.reminders.Start(cl, entities.Ref))
	s.project("booked", n.db)
	s.startLoad()
}

// project starts a projection into the table booked of db.
func (s *shop) project(name string, db *sql.DB) actor.Ref[projection.Command] {
	cfg := projection.Config{Name: name, Journal: s.node.store, Retry: quickly,
		Target: projection.InTransaction(db, func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
			var keys []string
			for _, e := range events {
				keys = append(keys, e.Value.(booked).Key)
			}
			_, err := tx.ExecContext(ctx, "INSERT INTO booked SELECT unnest($1::text[])", keys)
			return err
		})}
	ref, err := actor.SpawnTyped(s.node.sys, name, func() actor.Receiver[projection.Command] { return projection.New(cfg) }, actor.Supervise{Backoff: quickly})
	require.NoError(s.t, err)
	return ref
}

func (s *shop) startLoad() {
	ctx, cancel := context.WithCancel(context.Background())
	var customers sync.WaitGroup
	n := s.node
	for i := range accounts {
		customers.Go(func() {
			for remind := false; ctx.Err() == nil; remind = !remind {
				s.order(n, fmt.Sprint(i), remind)
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	n.stopLoad = func() { cancel(); customers.Wait() }
}

// order books a new key, immediately or through a reminder. A customer doesn't repeat a failed order.
func (s *shop) order(n *shopNode, account string, remind bool) {
	s.mu.Lock()
	s.sent++
	key := orderKey(s.sent)
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	var err error
	if remind {
		err = n.reminders.Set(ctx, reminder.Reminder{Entity: account, Name: key, At: time.Now().Add(200 * time.Millisecond)})
	} else {
		_, err = actor.Ask(ctx, n.account(account), book{Key: key})
	}
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.acknowledged = append(s.acknowledged, key)
	}
}

// orderKey returns keys that sort in the order in which they were sent.
func orderKey(n int) string { return fmt.Sprintf("order-%07d", n) }

// promised returns the keys that have been acknowledged, and the first key that hasn't been sent.
func (s *shop) promised() (acknowledged []string, next string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.acknowledged), orderKey(s.sent + 1)
}

// serve waits until a hundred new orders have been acknowledged, and one of them is in the table.
func (s *shop) serve() {
	s.t.Helper()
	before, next := s.promised()
	until(s.t, "the shop serves", func() bool {
		now, _ := s.promised()
		var projected bool
		return len(now) >= len(before)+100 &&
			s.node.db.QueryRow("SELECT EXISTS (SELECT FROM booked WHERE key >= $1)", next).Scan(&projected) == nil && projected
	})
}

// rollBack forgets all acknowledged orders except the given ones, so that the audit accepts their loss.
func (s *shop) rollBack(acknowledged []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acknowledged = acknowledged
}

func (s *shop) stop() {
	if n := s.node; n != nil {
		s.node = nil
		if n.stopLoad != nil {
			n.stopLoad()
		}
		n.stop()
	}
}

// audit stops the load and checks the totals: every acknowledged order is in the journal, the table has each
// event exactly once, and only the reminders for next year remain. It returns the keys in the journal.
func (s *shop) audit() (keys []string) {
	t, n := s.t, s.node
	t.Helper()
	n.stopLoad()
	until(t, "all reminders that are due have been delivered", func() bool {
		return scalar[int](t, n.db, "SELECT count(*) FROM troupe.reminder WHERE name <> 'next year'") == 0
	})
	require.Equal(t, accounts, scalar[int](t, n.db, "SELECT count(*) FROM troupe.reminder"))
	stored := map[string]int{}
	for i := range accounts {
		for e, err := range n.store.Replay(t.Context(), fmt.Sprint("account/", i), 1, persistence.SeqMax) {
			require.NoError(t, err)
			values, err := (*persistence.Adapters)(nil).Decode(n.sys.Scope(), e)
			require.NoError(t, err)
			for _, event := range values { // the record of a command that changed nothing has no event
				stored[event.(booked).Key]++
			}
		}
	}
	acknowledged, _ := s.promised()
	for _, key := range acknowledged {
		require.Equal(t, 1, stored[key], "events of %s, which was acknowledged", key)
	}
	keys = slices.Sorted(maps.Keys(stored))
	requireBooked(t, n.db, keys)
	t.Logf("%d orders were acknowledged, %d are stored", len(acknowledged), len(keys))
	return keys
}

// requireBooked waits until the table booked of db is complete, and checks that it has exactly these keys.
func requireBooked(t *testing.T, db *sql.DB, keys []string) {
	t.Helper()
	until(t, "the projection has caught up", func() bool {
		return scalar[bool](t, db, "SELECT NOT EXISTS (SELECT unnest($1::text[]) EXCEPT SELECT key FROM booked)", keys)
	})
	require.Equal(t, len(keys), scalar[int](t, db, "SELECT count(*) FROM booked"))
}
