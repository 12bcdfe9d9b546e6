package service_test

import (
	"errors"
	"flag"
	"net/http"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

var update = flag.Bool("update", false, "record additions in the folder api")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The service of the tests keeps accounts.
type (
	Command interface{ actor.Request[Account] }
	// Change adds to the balance.
	Change struct {
		actor.Returns[Account]
		By int
	}
	Changed struct{ By int }
	Account struct{ Balance int }

	Accounts struct {
		persistence.Effects[Account, Changed]
	}
)

var errOverdrawn = errors.New("overdrawn")

func (a Accounts) Decide(s Account, c Command) persistence.Effect[Account, Changed] {
	switch by := c.(Change).By; {
	case s.Balance+by < 0:
		return a.Refuse(errOverdrawn)
	case by == 0:
		return persistence.Reply(a.None(), c, s)
	default:
		return persistence.ReplyWith(a.Persist(Changed{by}), c, func(s Account) Account { return s })
	}
}

func (Accounts) Evolve(s Account, e Changed) Account { return Account{s.Balance + e.By} }

func register(n *troupe.Node) error {
	return n.Register(
		troupe.Named[Change]("bank.Change.v1"),
		troupe.Named[Changed]("bank.Changed.v1"),
		troupe.Named[Account]("bank.Account.v1"),
		troupe.NamedError("bank.Overdrawn.v1", errOverdrawn),
	)
}

func routes(accounts *troupe.Entities[Command]) *http.ServeMux {
	statuses := troupe.Statuses{errOverdrawn: http.StatusConflict}
	mux := http.NewServeMux()
	mux.HandleFunc("/accounts/{id}", func(w http.ResponseWriter, r *http.Request) {
		by, _ := strconv.Atoi(r.FormValue("by"))
		account, err := actor.Ask(r.Context(), accounts.Ref(r.PathValue("id")), Change{By: by})
		statuses.Respond(w, r, account, err)
	})
	return mux
}

func setup(n *troupe.Node) error {
	if err := register(n); err != nil {
		return err
	}
	accounts, err := troupe.EventSourced(n, "account", Accounts{})
	if err != nil {
		return err
	}
	return n.Serve(routes(accounts))
}

// patience is a timeout that only a hanging test reaches.
const patience = time.Minute
