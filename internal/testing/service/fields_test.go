package service_test

import (
	"context"
	"errors"
	"iter"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/memnet"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// These are releases of one stored type. The first field of each holds the cents.
type (
	inCents  struct{ Cents int }
	inAmount struct{ Amount int }
	inTag    struct {
		Amount int `msgpack:"Cents"`
	}
	startsZero struct {
		Amount int `troupe:"startsZero"`
	}
	withTip         struct{ Cents, Tip int }
	withFee         struct{ Cents, Fee int }
	withDeclaredFee struct {
		Cents, Fee int
		_          struct{} `removed:"Tip"`
	}

	// Pay adds one cent, and is answered with the sum.
	Pay struct{ actor.Returns[int] }
	// tills is event-sourced, and purses is a durable state.
	tills[S, E any] struct{ persistence.Effects[S, E] }
	purses[S any]   struct{ persistence.StateEffects[S] }
)

func centsOf(v any) int { return int(reflect.ValueOf(v).Field(0).Int()) }

func holding[T any](cents int) (v T) {
	reflect.ValueOf(&v).Elem().Field(0).SetInt(int64(cents))
	return v
}

func (b tills[S, E]) Decide(s S, c Pay) persistence.Effect[S, E] {
	return persistence.Reply(b.Persist(holding[E](1)), c, centsOf(s)+1)
}

func (tills[S, E]) Evolve(s S, e E) S { return holding[S](centsOf(s) + centsOf(e)) }

func (b purses[S]) Decide(s S, c Pay) persistence.Effect[S, S] {
	return persistence.Reply(b.Persist(holding[S](centsOf(s)+1)), c, centsOf(s)+1)
}

// A program is the setup function of one release.
type program func(n *troupe.Node) (actor.Ref[Pay], error)

func registerPaid[E any](n *troupe.Node) {
	troupe.MustSucceed(n.Register(troupe.Named[Pay]("till.Pay.v1"), troupe.Named[E]("till.Paid.v1")))
}

func refOf(all *troupe.Entities[Pay], err error) (actor.Ref[Pay], error) {
	if err != nil {
		return actor.Ref[Pay]{}, err
	}
	return all.Ref("1"), nil
}

func events[E any](n *troupe.Node) (actor.Ref[Pay], error) {
	registerPaid[E](n)
	return refOf(troupe.EventSourced(n, "till", tills[Account, E]{}))
}

func eventsRegisteredLast[E any](n *troupe.Node) (actor.Ref[Pay], error) {
	troupe.MustSucceed(n.Register(troupe.Named[Pay]("till.Pay.v1")))
	defer func() { troupe.MustSucceed(n.Register(troupe.Named[E]("till.Paid.v1"))) }()
	return refOf(troupe.EventSourced(n, "till", tills[Account, E]{}))
}

func states[S any](n *troupe.Node) (actor.Ref[Pay], error) {
	registerPaid[S](n)
	return refOf(troupe.DurableState(n, "till", purses[S]{}))
}

func singletonEvents[E any](n *troupe.Node) (actor.Ref[Pay], error) {
	registerPaid[E](n)
	return troupe.EventSourcedSingleton(n, "till", tills[Account, E]{})
}

func snapshots[S any](deletesEvents bool) program {
	return func(n *troupe.Node) (actor.Ref[Pay], error) {
		registerPaid[Changed](n)
		troupe.MustSucceed(n.Register(troupe.Named[S]("till.Till.v1")))
		cfg := troupe.EntityConfig[S, Pay]{Persistence: persistence.Config[S]{SnapshotEvery: 1, DeleteEvents: deletesEvents}}
		return refOf(troupe.EventSourced(n, "till", tills[S, Changed]{}, cfg))
	}
}

// besides is a program with steady events that also registers T, and may have an adapter for it.
func besides[T any](adapters ...persistence.Adapter) program {
	return func(n *troupe.Node) (actor.Ref[Pay], error) {
		registerPaid[Changed](n)
		troupe.MustSucceed(n.Register(troupe.Named[T]("till.Other.v1")))
		var cfg troupe.EntityConfig[Account, Pay]
		cfg.Persistence.Adapters = troupe.Must(persistence.NewAdapters(n.System().Registry(), adapters...))
		return refOf(troupe.EventSourced(n, "till", tills[Account, Changed]{}, cfg))
	}
}

func adapted[T any]() program {
	return besides[T](persistence.FromJournal("till.Other.v1", func(old T) []Changed { return []Changed{{centsOf(old)}} }))
}

func inInterface[T any](n *troupe.Node) (actor.Ref[Pay], error) {
	troupe.MustSucceed(n.Register(troupe.Named[T]("till.Detail.v1")))
	return events[struct {
		Cents  int
		Detail any
	}](n)
}

func underNewName[E any](n *troupe.Node) (actor.Ref[Pay], error) {
	troupe.MustSucceed(n.Register(troupe.Named[E]("till.Payment.v1", codec.Alias("till.Paid.v1"))))
	return refOf(troupe.EventSourced(n, "till", tills[Account, E]{}))
}

// convertedFrom is a program whose events have a new wire name, with an adapter for those of the old one.
func convertedFrom[Old, E any](n *troupe.Node) (actor.Ref[Pay], error) {
	registerPaid[Old](n)
	troupe.MustSucceed(n.Register(troupe.Named[E]("till.Payment.v1")))
	var cfg troupe.EntityConfig[Account, Pay]
	cfg.Persistence.Adapters = troupe.Must(persistence.NewAdapters(n.System().Registry(),
		persistence.FromJournal("till.Paid.v1", func(old Old) []E { return []E{holding[E](centsOf(old))} })))
	return refOf(troupe.EventSourced(n, "till", tills[Account, E]{}, cfg))
}

// tillJournal is a journal whose record of fields can have faults.
type tillJournal struct {
	persistence.Store
	isDown, isReadOnly, hangs atomic.Bool
	beforeAppend              func()
}

func newTillJournal() *tillJournal { return &tillJournal{Store: persistence.NewMemory()} }

func (j *tillJournal) HighestSeq(ctx context.Context, id string) (uint64, error) {
	switch {
	case !strings.HasPrefix(id, journals.FieldsPrefix):
	case j.isDown.Load():
		return 0, errors.New("connection refused")
	case j.hangs.Load():
		<-ctx.Done()
		return 0, ctx.Err()
	}
	return j.Store.HighestSeq(ctx, id)
}

func (j *tillJournal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if j.isReadOnly.Load() {
		return errors.New("permission denied")
	}
	if j.beforeAppend != nil && strings.HasPrefix(id, journals.FieldsPrefix) {
		j.beforeAppend()
	}
	return j.Store.Append(ctx, id, epoch, events)
}

// startTill starts a release as a cluster of its own. Call stop before the next release starts.
func startTill(t *testing.T, store persistence.Store, p program) (ref actor.Ref[Pay], stop func(), err error) {
	time.Sleep(time.Hour) // a later cluster must have a later stamp
	sys, err := actor.NewSystem("tills", actor.Config{Logger: zerolog.Nop()})
	require.NoError(t, err)
	stop = func() { require.NoError(t, sys.Stop(context.Background())) }
	cfg := cluster.Config{Listen: "till:2551", JoinLater: true}
	cfg.Remote.Transport = memnet.New().Node(cfg.Listen)
	cl, err := cluster.Open(sys, cfg)
	require.NoError(t, err)
	_, err = troupe.Attach(cl, troupe.Backend{Store: store}, troupe.Settings{}, func(n *troupe.Node) (err error) {
		ref, err = p(n)
		return err
	})
	if err == nil {
		require.NoError(t, cl.Join(cl.Self().Addr))
	}
	return ref, stop, err
}

// pay runs a release for one payment, and returns the sum, or the reason why the release doesn't start.
func pay(t *testing.T, store persistence.Store, p program) (int, error) {
	ref, stop, err := startTill(t, store, p)
	defer stop()
	if err != nil {
		return 0, err
	}
	sum, err := actor.Ask(t.Context(), ref, Pay{})
	require.NoError(t, err)
	return sum, nil
}

func requireSum(t *testing.T, want int, store persistence.Store, p program) {
	t.Helper()
	sum, err := pay(t, store, p)
	require.NoError(t, err)
	require.Equal(t, want, sum)
}

const renamedCents = "has lost the field Cents and gained Amount"

func TestAReleaseThatRenamesAStoredFieldDoesNotStart(t *testing.T) {
	for name, c := range map[string]struct {
		earlier []program
		next    program
		refusal string // empty if the release starts
	}{
		"an event":                {[]program{events[inCents]}, events[inAmount], renamedCents},
		"a durable state":         {[]program{states[inCents]}, states[inAmount], renamedCents},
		"a singleton":             {[]program{singletonEvents[inCents]}, singletonEvents[inAmount], renamedCents},
		"registered last":         {[]program{eventsRegisteredLast[inCents]}, eventsRegisteredLast[inAmount], renamedCents},
		"under a new name":        {[]program{events[inCents]}, underNewName[inAmount], renamedCents},
		"an alias for an adapter": {[]program{events[inCents], convertedFrom[inCents, inAmount]}, underNewName[inAmount], renamedCents},
		"in an interface":         {[]program{inInterface[inCents]}, inInterface[inAmount], "an interface in till.Paid.v1 may hold, " + renamedCents},
		"read by an adapter":      {[]program{adapted[inCents]()}, adapted[inAmount](), renamedCents},
		"the only snapshots":      {[]program{snapshots[inCents](true)}, snapshots[inAmount](true), renamedCents},
		"after DeleteEvents":      {[]program{snapshots[inCents](true)}, snapshots[inAmount](false), renamedCents},
		"with DeleteEvents":       {[]program{snapshots[inCents](false)}, snapshots[inAmount](true), renamedCents},
		"it starts at zero":       {[]program{snapshots[inCents](false)}, snapshots[startsZero](false), renamedCents},
		"after a rollback":        {[]program{events[withTip], events[inCents], events[withTip]}, events[withFee], "`removed:\"Tip\"`"},
		"the remedy for names":    {[]program{events[inCents]}, events[inAmount], "`msgpack:\"Cents\"`"},

		"the old name in a tag":     {[]program{events[inCents]}, events[inTag], ""},
		"a declared replacement":    {[]program{events[withTip]}, events[withDeclaredFee], ""},
		"removed, and later added":  {[]program{events[withTip], events[inCents]}, events[withFee], ""},
		"a rollback over two":       {[]program{events[withTip], events[inCents], events[withFee]}, events[withTip], ""},
		"an unrecorded rollback":    {[]program{events[withDeclaredFee]}, events[withTip], ""},
		"snapshots can be rebuilt":  {[]program{snapshots[inCents](false)}, snapshots[inAmount](false), ""},
		"a type that isn't stored":  {[]program{besides[inCents]()}, besides[inAmount](), ""},
		"a type that is left out":   {[]program{adapted[inCents]()}, besides[inAmount](persistence.Drop("till.Other.v1")), ""},
		"a singleton's own records": {[]program{singletonEvents[inCents]}, singletonEvents[inTag], ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := persistence.NewMemory()
				for i, p := range c.earlier {
					requireSum(t, i+1, store, p)
				}
				next := c.next
				if c.refusal != "" {
					for range 2 { // a refused release isn't recorded
						_, err := pay(t, store, c.next)
						require.ErrorContains(t, err, c.refusal)
					}
					next = c.earlier[len(c.earlier)-1]
				}
				requireSum(t, len(c.earlier)+1, store, next)
			})
		})
	}
}

func TestAReleaseWhoseSetupFailsIsNotRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		requireSum(t, 1, store, events[inCents])
		_, err := pay(t, store, func(n *troupe.Node) (actor.Ref[Pay], error) {
			return troupe.Must(events[withTip](n)), errOverdrawn
		})
		require.ErrorIs(t, err, errOverdrawn)
		requireSum(t, 2, store, events[withFee])
	})
}

func TestTheRecordOfFieldsNeedsNoWorkingJournalAtTheStart(t *testing.T) {
	for name, fault := range map[string]func(*tillJournal) *atomic.Bool{
		"down":      func(j *tillJournal) *atomic.Bool { return &j.isDown },
		"silent":    func(j *tillJournal) *atomic.Bool { return &j.hangs },
		"read-only": func(j *tillJournal) *atomic.Bool { return &j.isReadOnly },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				journal := newTillJournal()
				fault(journal).Store(true)
				ref, stop, err := startTill(t, journal, events[inCents])
				require.NoError(t, err)
				fault(journal).Store(false)
				_, err = actor.Ask(t.Context(), ref, Pay{})
				require.NoError(t, err)
				stop()

				_, err = pay(t, journal, events[inAmount])
				require.ErrorContains(t, err, renamedCents, "the recovery has recorded the first release")
			})
		})
	}
}

func TestAnOutageHidesNoRenamedField(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		journal := newTillJournal()
		requireSum(t, 1, journal, events[inCents])
		journal.isDown.Store(true)
		var reader troupe.Reader[Account, inAmount]
		ref, stop, err := startTill(t, journal, func(n *troupe.Node) (actor.Ref[Pay], error) {
			registerPaid[inAmount](n)
			all := troupe.Must(troupe.EventSourced(n, "till", tills[Account, inAmount]{}))
			reader = troupe.Must(troupe.NewReader[Account, inAmount](n, all))
			return all.Ref("1"), nil
		})
		require.NoError(t, err)
		_, err = reader.Get(t.Context(), "1")
		require.ErrorContains(t, err, "connection refused")

		journal.isDown.Store(false)
		_, err = reader.Get(t.Context(), "1")
		require.ErrorContains(t, err, renamedCents)
		_, err = actor.Ask(t.Context(), ref, Pay{})
		require.ErrorContains(t, err, renamedCents)
		stop()
		requireSum(t, 2, journal, events[inCents])
	})
}

func TestASilentJournalDelaysTheStartOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		journal := newTillJournal()
		journal.hangs.Store(true)
		var began time.Time
		_, stop, err := startTill(t, journal, func(n *troupe.Node) (actor.Ref[Pay], error) {
			began = time.Now()
			ref, err := events[inCents](n)
			for _, name := range []string{"a", "b", "c"} {
				troupe.Must(troupe.EventSourced(n, name, tills[Account, inCents]{}))
			}
			return ref, err
		})
		defer stop()
		require.NoError(t, err)
		require.Equal(t, 2*time.Second, time.Since(began))
	})
}

func TestTwoReleasesStartAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		releases [2]program
		starts   int
	}{
		"the same release":     {[2]program{events[withTip], events[withTip]}, 2},
		"one follows the next": {[2]program{events[withTip], events[withDeclaredFee]}, 2},
		"one renames a field":  {[2]program{events[withTip], events[withFee]}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				journal := newTillJournal()
				journal.beforeAppend = func() { time.Sleep(100 * time.Millisecond) } // both have read the record by then
				var errs [2]error
				var starts sync.WaitGroup
				for i, p := range c.releases {
					starts.Go(func() {
						var stop func()
						_, stop, errs[i] = startTill(t, journal, p)
						stop()
					})
				}
				starts.Wait()

				// A third release follows, which has no second field. Whoever has started must still start.
				sum := 1
				requireSum(t, sum, journal, events[inCents])
				for i, p := range c.releases {
					if errs[i] == nil {
						sum++
						requireSum(t, sum, journal, p)
					}
				}
				require.Equal(t, c.starts, sum-1, "%v", errs)
			})
		})
	}
}

func storedEvents(t *testing.T, all iter.Seq2[persistence.Event, error]) (found []persistence.Event) {
	for e, err := range all {
		require.NoError(t, err)
		found = append(found, e)
	}
	return found
}

func TestTheRecordOfFieldsIsWrittenOnlyForAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		for i, p := range []program{events[inCents], events[inCents], events[inTag], events[withTip], events[withTip]} {
			requireSum(t, i+1, store, p)
		}
		record := storedEvents(t, store.Replay(t.Context(), journals.FieldsPrefix+"till", 1, persistence.SeqMax))
		require.Len(t, record, 1, "the earlier version is deleted")
		require.EqualValues(t, 2, record[0].Seq)
	})
}

func TestADamagedRecordOfFieldsIsReplaced(t *testing.T) {
	for _, payload := range []string{"{", "null", `{"till.Paid.v1":null}`, `{"till.Paid.v1":{"newest":{"root":{"struct":7}}}}`} {
		synctest.Test(t, func(t *testing.T) {
			store := persistence.NewMemory()
			damaged := persistence.Event{Seq: 1, Name: journals.HandledName, Time: time.Now(), Payload: []byte(payload)}
			require.NoError(t, store.Append(t.Context(), journals.FieldsPrefix+"till", actor.Epoch{}, []persistence.Event{damaged}))
			requireSum(t, 1, store, events[inCents])
			_, err := pay(t, store, events[inAmount])
			require.ErrorContains(t, err, renamedCents, payload)
		})
	}
}

func TestTheTestKitsNoticeARenamedField(t *testing.T) {
	// releases returns a setup function that runs the first release once, and then the second.
	releases := func(refusal *error) func(*troupe.Node) error {
		var next program = events[inCents]
		return func(n *troupe.Node) error {
			_, *refusal = next(n)
			next = events[inAmount]
			return nil
		}
	}
	t.Run("one node", func(t *testing.T) {
		var refusal error
		node := troupetest.Start(t, releases(&refusal))
		require.NoError(t, refusal)
		node.Restart()
		require.ErrorContains(t, refusal, renamedCents)
	})
	t.Run("the simulator", func(t *testing.T) {
		simtest.Run(t, 3, func(w *simtest.World) {
			var refusal error
			service := troupetest.Simulate(w, releases(&refusal))
			first := service.Add("old")
			w.Until("the old release is up", time.Minute, w.AllUp(first))
			require.NoError(w.T(), refusal)
			service.Add("new")
			w.Until("the new release is refused", time.Minute, simtest.That(func() bool { return refusal != nil }))
			require.ErrorContains(w.T(), refusal, renamedCents)
		})
	})
}

// Commit 0949db5b2 stores this entry for a state without DeleteEvents.
func TestTheStoredFormatOfARebuildableState(t *testing.T) {
	const stored = `{"till.Till.v1":{"known":["3242d2ba1b679c86"],"newest":{"root":{"kind":"struct","struct":1},` +
		`"structs":[{"fields":[{"name":"Cents","kind":"number"}]}]},"rebuildable":true}}`
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		record := persistence.Event{Seq: 1, Name: journals.HandledName, Time: time.Now(), Payload: []byte(stored)}
		require.NoError(t, store.Append(t.Context(), journals.FieldsPrefix+"till", actor.Epoch{}, []persistence.Event{record}))
		_, err := pay(t, store, snapshots[inAmount](true))
		require.ErrorContains(t, err, renamedCents)
		requireSum(t, 1, store, snapshots[inAmount](false))
	})
}
