package troupetest_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type (
	command interface{ actor.Protocol[command] }
	// lend lends a book, which is due after Days.
	lend struct {
		actor.MessageOf[command]
		actor.Returns[string]
		Days int
	}
	overdue struct {
		actor.MessageOf[command]
		reminder.Delivery
	}
	shelve struct{ actor.MessageOf[command] }

	changed struct{ Status string }
)

// library is a service with entities, reminders, durable messages, two projections and a saga.
type library struct {
	persistence.Effects[string, changed]
	outbox  persistence.Outbox[command]
	books   *troupe.Entities[command]
	reviews *saga.Sagas[string]
	// notify gets each overdue book and each end of a review, with the time on the node's clock.
	notify func(what string, at time.Time)
}

const reviewTimeout = 48 * time.Hour

func (l *library) Decide(_ string, c command) persistence.Effect[string, changed] {
	switch m := c.(type) {
	case lend:
		due := persistence.Reminder{Name: "due", After: time.Duration(m.Days)*24*time.Hour + 5*time.Second}
		lent := l.Persist(changed{"lent"}).Remind(due).Send(l.outbox.To("copy-1", shelve{}))
		return persistence.Reply(lent.Then(func(*actor.Context, string) {}), m, "lent")
	case overdue:
		late := l.Persist(changed{"overdue"}).Then(func(ctx *actor.Context, _ string) { l.notify("overdue", ctx.Now()) })
		return persistence.Reply(late, m.Delivery, reminder.Done{})
	}
	return l.Persist(changed{"shelved"})
}

func (*library) Evolve(_ string, e changed) string { return e.Status }

// setupOf returns the setup of a library, with the routes POST /books/ID and POST /reviews/ID.
func setupOf(notify func(what string, at time.Time), placement sharding.Config[command]) func(*troupe.Node) error {
	return func(n *troupe.Node) error {
		err := n.Register(troupe.Named[lend]("test.Lend"), troupe.Named[overdue]("test.Overdue"), troupe.Named[shelve]("test.Shelve"),
			troupe.Named[changed]("test.Changed"))
		if err != nil {
			return err
		}
		l := &library{notify: notify, outbox: testkit.Must(troupe.Outbox[command](n, "book", "book"))}
		testkit.Must(troupe.Reminders(n, "book", func(d reminder.Delivery) command { return overdue{Delivery: d} }))
		books := troupe.EntityConfig[string, command]{Sharding: placement}
		books.Sharding.PassivateAfter = 20 * time.Second
		l.books = testkit.Must(troupe.EventSourced(n, "book", l, books))
		for _, name := range []string{"catalogue", "statistics"} {
			testkit.Must(troupe.Projection(n, name, l.books, func(context.Context, []projection.Event) error { return nil }))
		}
		l.reviews = testkit.Must(troupe.Saga(n, "review", []saga.Step[string]{
			{Name: "lend", Do: func(ctx context.Context, _ saga.Call, book *string) error {
				_, err := actor.Call(ctx, l.books.Ref(*book), lend{Days: 1})
				return err
			}, Compensate: func(context.Context, saga.Call, *string) error {
				notify("compensated", n.System().Clock().Now())
				return nil
			}},
			saga.Await[string](approval, reviewTimeout, nil),
		}))
		return n.Serve(l.routes())
	}
}

func (l *library) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /books/{id}", func(w http.ResponseWriter, r *http.Request) {
		status, err := actor.Call(r.Context(), l.books.Ref(r.PathValue("id")), lend{})
		troupe.Statuses{}.Respond(w, r, status, err)
	})
	mux.HandleFunc("POST /reviews/{id}", func(w http.ResponseWriter, r *http.Request) {
		err := l.reviews.Begin(r.Context(), r.PathValue("id"), r.PathValue("id"))
		troupe.Statuses{}.Respond(w, r, "begun", err)
	})
	return mux
}
