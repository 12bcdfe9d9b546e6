package receptionist_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
)

// Deposit adds an amount to an account.
type Deposit struct{ Amount int }

type account struct{ balance int }

func newAccount() actor.Receiver[Deposit] { return &account{} }

func (a *account) Receive(_ *actor.Context, d Deposit) { a.balance += d.Amount }

func ExampleServiceKey() {
	sys, _ := actor.NewSystem("shop", actor.Config{})
	defer sys.Stop(context.Background())

	const accounts = receptionist.ServiceKey[Deposit]("accounts")
	account, _ := actor.SpawnTyped(sys, "account", newAccount)
	accounts.Register(sys, account)

	found, err := accounts.Find(context.Background(), sys)
	fmt.Println(len(found.Refs), found.Refs[0].Path(), err)
	accounts.Send(sys, Deposit{5}) // to one of them
	// Output: 1 /user/account <nil>
}
