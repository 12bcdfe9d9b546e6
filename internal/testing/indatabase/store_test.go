package indatabase

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// inMemory runs test in virtual time, on an empty journal.
func inMemory(t *testing.T, test func(t *testing.T, s *shop)) {
	synctest.Test(t, func(t *testing.T) { test(t, newShop(t, persistence.NewMemory())) })
}

func TestReleasesShareAJournalInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { Check(t, persistence.NewMemory()) })
}

func TestTheJournalKeepsOnlyTheLastFewStates(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		s.run(durable)
		s.edit("with ids", edit{Add: "tea", Key: "first"})
		s.run(saved)
		for range 70 {
			for _, id := range []string{"plain", "with ids"} {
				s.edit(id, edit{Add: "tea"})
				synctest.Wait()
				require.LessOrEqual(t, len(s.stored(id)), 18, id)
			}
		}
	})
}

func TestMistakesFailTheStart(t *testing.T) {
	config := sharding.Config[edit]{Save: troupe.InDatabase}
	with := func(declare func(*troupe.Node, *troupe.Entities[edit]) error) release {
		return func(n *troupe.Node) (*troupe.Entities[edit], error) {
			baskets := troupe.Must(saved(n))
			return baskets, declare(n, baskets)
		}
	}
	outbox := func(from, to string) release {
		return with(func(n *troupe.Node, _ *troupe.Entities[edit]) error {
			troupe.Must(troupe.DurableState(n, "other", durableBasket{}))
			_, err := troupe.Outbox[edit](n, from, to)
			return err
		})
	}
	for _, c := range []struct {
		want    string
		release release
	}{
		{"only troupe.Sharded supplies", func(n *troupe.Node) (*troupe.Entities[edit], error) {
			return sharding.Start(n.Cluster(), sharding.Config[edit]{Name: "basket", New: newBasket, Save: troupe.InDatabase})
		}},
		{"can't store durable messages", outbox("basket", "other")},
		{"can't store durable messages", outbox("other", "basket")},
		{"which stores no tags", with(func(n *troupe.Node, baskets *troupe.Entities[edit]) error {
			var cfg troupe.ProjectionConfig
			cfg.Projection.Filter.Tag = "vip"
			_, err := troupe.StateProjection(n, "table", baskets, new(table).handle, cfg)
			return err
		})},
		{"is a indatabase.basket, not a int", with(func(n *troupe.Node, baskets *troupe.Entities[edit]) error {
			_, err := troupe.NewReader[int, int](n, baskets)
			return err
		})},
		{"give Sharded a factory", func(n *troupe.Node) (*troupe.Entities[edit], error) {
			baskets := troupe.Must(troupe.Sharded(n, "basket", pickyFactory, config))
			_, err := troupe.NewReader[basket, basket](n, baskets)
			return baskets, err
		}},
	} {
		inMemory(t, func(t *testing.T, s *shop) { require.ErrorContains(t, s.try(c.release), c.want) })
	}
}

func TestOnlyAHostNeedsADatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, nil)
		require.ErrorContains(t, s.try(saved), "the node has no database: set Options.Drivers")
		s.run(func(n *troupe.Node) (*troupe.Entities[edit], error) {
			return troupe.Sharded(n, "basket", nil, sharding.Config[edit]{Save: troupe.InDatabase, ProxyOnly: true})
		})
	})
}

func pickyFactory(e *troupe.Entity) actor.Receiver[edit] {
	if e.ID() != "ada" {
		panic("unknown customer")
	}
	return newBasket(e)
}

func TestAFactoryMayRejectThePlaceholder(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		s.run(func(n *troupe.Node) (*troupe.Entities[edit], error) {
			return troupe.Sharded(n, "basket", pickyFactory, sharding.Config[edit]{Save: troupe.InDatabase})
		})
		s.edit("ada", edit{Add: "tea"})
		s.run(saved)
		require.Equal(t, []string{"tea"}, s.edit("ada", edit{}))
	})
}

func TestAnIDThatNoJournalAcceptsIsTheSendersMistake(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		s.run(saved)
		_, err := s.ask("a\x00b", edit{Add: "tea"})
		require.ErrorIs(t, err, sharding.ErrInvalidID)
	})
}

func TestEventsAreNotOverwrittenEvenIfRecordsFollowThem(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		s.run(eventSourced)
		s.edit("ada", edit{Add: "tea"})
		epoch := s.stored("ada")[0].Epoch
		for seq := uint64(2); seq < 8; seq++ {
			record := persistence.Event{Seq: seq, Name: journals.HandledName, Payload: journals.Record{Key: strconv.FormatUint(seq, 10)}.Append(nil)}
			require.NoError(t, s.store.Append(t.Context(), "basket/ada", epoch, []persistence.Event{record}))
		}
		s.run(saved)
		_, err := s.ask("ada", edit{Add: "milk"})
		require.ErrorContains(t, err, "isn't stored like a state")
		require.Len(t, s.stored("ada"), 7)
	})
}

func TestAStateThatIsTooLargeFailsLikeADurableState(t *testing.T) {
	for _, r := range []release{durable, saved} {
		inMemory(t, func(t *testing.T, s *shop) {
			s.run(r)
			half := strings.Repeat("x", persistence.PayloadMax/2)
			s.edit("ada", edit{Add: half})
			_, err := s.ask("ada", edit{Add: half})
			require.ErrorIs(t, err, codec.ErrTooLarge)
			require.Len(t, s.edit("ada", edit{}), 1)
			require.Len(t, s.stored("ada"), 1)
		})
	}
}

// failingDeletions is a journal that can't delete while isDown is set.
type failingDeletions struct {
	*persistence.Memory
	isDown atomic.Bool
}

func (f *failingDeletions) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	if f.isDown.Load() {
		return errors.New("the disk has failed")
	}
	return f.Memory.DeleteTo(ctx, id, epoch, seq)
}

func TestTheNextLoadCompletesAnInterruptedErasure(t *testing.T) {
	for _, deletion := range []edit{{Delete: true}, {Delete: true, Add: "milk"}} {
		for _, next := range []release{durable, saved} {
			synctest.Test(t, func(t *testing.T) {
				journal := &failingDeletions{Memory: persistence.NewMemory()}
				s := newShop(t, journal)
				s.run(saved)
				s.edit("ada", edit{Add: "secret"})
				journal.isDown.Store(true)
				_, err := s.ask("ada", deletion)
				require.Error(t, err)
				s.run(next)
				require.True(t, s.mentions("ada", "secret"))
				journal.isDown.Store(false)
				require.Equal(t, strings.Fields(deletion.Add), append([]string{}, s.edit("ada", edit{})...))
				require.False(t, s.mentions("ada", "secret"))
			})
		}
	}
}

// sendingBasket forwards each item to another basket, as a durable message.
type sendingBasket struct {
	durableBasket
	outbox persistence.Outbox[edit]
}

func (b sendingBasket) Decide(state basket, e edit) persistence.Effect[basket, basket] {
	return b.durableBasket.Decide(state, e).Send(b.outbox.To("stock", edit{Add: e.Add}))
}

// stock refuses no message, but panics while isClosed is set, so that the messages stay undelivered.
type stock struct {
	durableBasket
	isClosed *atomic.Bool
	received *atomic.Int32
}

func (b stock) Decide(state basket, e edit) persistence.Effect[basket, basket] {
	if b.isClosed.Load() {
		panic("closed")
	}
	return b.durableBasket.Decide(state, e).Then(func(*actor.Context, basket) { b.received.Add(1) })
}

func TestAnUndeliveredMessageSurvivesSavesAndIsDeliveredAfterARollback(t *testing.T) {
	inMemory(t, func(t *testing.T, s *shop) {
		receiver := stock{isClosed: new(atomic.Bool), received: new(atomic.Int32)}
		sending := func(n *troupe.Node) (*troupe.Entities[edit], error) {
			troupe.Must(troupe.DurableState(n, "stock", receiver))
			return troupe.DurableState(n, "basket", sendingBasket{outbox: troupe.Must(troupe.Outbox[edit](n, "basket", "stock"))})
		}
		receiver.isClosed.Store(true)
		s.run(sending)
		s.edit("ada", edit{Add: "tea"})
		for range 2 { // the second run can learn of the message only from what the first has saved
			s.run(saved)
			for range 20 {
				s.edit("ada", edit{Add: "milk"})
			}
		}
		s.stop()
		receiver.isClosed.Store(false)
		s.run(sending)
		s.await("the message is delivered", func() bool { return receiver.received.Load() == 1 })
	})
}

// scripted is an entity whose messages all call the same function.
type scripted[S any] struct {
	state  S
	change func(*actor.Context, *S, edit) basket
}

func (a *scripted[S]) WarmState() handoff.State { return handoff.Of(&a.state) }

func (a *scripted[S]) Receive(ctx *actor.Context, e edit) {
	actor.Reply(ctx, e, a.change(ctx, &a.state, e))
}

// withState returns a release whose baskets begin with the state that initial returns.
func withState[S any](initial func(id string) S, change func(*actor.Context, *S, edit) basket) release {
	return func(n *troupe.Node) (*troupe.Entities[edit], error) {
		troupe.MustSucceed(n.Register(troupe.Named[S]("State")))
		newEntity := func(e *troupe.Entity) actor.Receiver[edit] { return &scripted[S]{initial(e.ID()), change} }
		return troupe.Sharded(n, "basket", newEntity, sharding.Config[edit]{Save: troupe.InDatabase})
	}
}

func zero[S any](string) (s S) { return s }

// The newer release has the fields Note.
type (
	line      struct{ Item string }
	order     struct{ Lines []line }
	notedLine struct{ Item, Note string }
	noted     struct {
		Lines []notedLine
		Note  string
	}
)

func TestUnknownFieldsAreKeptOrTheRequestFails(t *testing.T) {
	newer := withState(zero[noted], func(_ *actor.Context, o *noted, e edit) (b basket) {
		if e.Add != "" {
			o.Lines, o.Note = append(o.Lines, notedLine{e.Add, "green"}), "urgent"
		}
		for _, l := range o.Lines {
			b.Items = append(b.Items, l.Item+l.Note)
		}
		return basket{append(b.Items, o.Note)}
	})
	initial := func(id string) order { return order{[]line{{"gift for " + id}}} }
	older := withState(initial, func(ctx *actor.Context, o *order, e edit) basket {
		switch {
		case e.Delete:
			sharding.Delete(ctx)
			o.Lines = []line{{"tea"}}
		case e.Add == "rename":
			o.Lines[0].Item = "coffee"
		case e.Add == "clear":
			*o = order{}
		case e.Add == "begin again":
			*o = initial("ada")
		default:
			o.Lines = append(o.Lines, line{e.Add})
		}
		return basket{}
	})
	inMemory(t, func(t *testing.T, s *shop) {
		s.run(newer)
		s.edit("ada", edit{Add: "tea"})
		s.edit("bert", edit{Add: "tea"})
		s.run(older)
		s.edit("ada", edit{Add: "milk"})
		for _, change := range []string{"rename", "clear", "begin again"} {
			_, err := s.ask("ada", edit{Add: change})
			require.ErrorContains(t, err, "fields that this release lacks", change)
		}
		s.edit("ada", edit{Add: "jam"})
		s.edit("bert", edit{Delete: true})
		s.run(newer)
		require.Equal(t, []string{"teagreen", "milk", "jam", "urgent"}, s.edit("ada", edit{}))
		require.Equal(t, []string{"tea", ""}, s.edit("bert", edit{}))
	})
}

func TestARenamedFieldFailsTheStart(t *testing.T) {
	type renamed struct{ Positions []line }
	inMemory(t, func(t *testing.T, s *shop) {
		s.run(withState(zero[order], nil))
		require.ErrorContains(t, s.try(withState(zero[renamed], nil)), "has lost the field Lines and gained Positions")
	})
}

// identified is a journal with an id, like that of a database.
type identified struct{ *persistence.Memory }

func (identified) ID() string { return "main" }

// Sharding gives no shards to a host that declares another journal than the others.
func TestAHostDeclaresTheSameJournalAsADurableState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, identified{persistence.NewMemory()})
		for _, r := range []release{durable, saved} {
			s.run(r)
			require.Equal(t, "main", component.JournalIDOf(s.sys, "basket"))
		}
	})
}
