package bank_test

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Command is a message to an account.
type Command interface{ isCommand() }

type (
	// Order tells an account to pay another one. The answer means that the order is stored,
	// and that the money will arrive. A teller numbers its orders, and repeats each until it
	// is answered.
	Order struct {
		actor.Returns[Receipt]
		Teller string
		Number uint64
		To     string
		Amount int
	}
	// Credit is a payment on its way. An account numbers its payments.
	Credit struct {
		From   string
		Number uint64
		Amount int
	}
	// Confirm reports that a payment has arrived.
	Confirm struct{ Number uint64 }
	// Read asks for a statement.
	Read struct{ actor.Returns[Statement] }
	// CountShared asks how many commands have shared an append in the process that hosts the account.
	CountShared struct{ actor.Returns[uint64] }

	repeat struct{} // sent by the account to itself
)

// Receipt identifies the payment that an order has created. An account numbers its payments from 1.
type Receipt struct {
	Order, Payment uint64
	Open           int // the account's unconfirmed payments at the time of the answer
}

// Statement describes the current state of an account.
type Statement struct {
	Balance int
	Open    int // payments that aren't confirmed yet
}

func (Order) isCommand()       {}
func (Credit) isCommand()      {}
func (Confirm) isCommand()     {}
func (Read) isCommand()        {}
func (repeat) isCommand()      {}
func (CountShared) isCommand() {}

// Event is an event that an account stores.
type Event interface{ isEvent() }

type (
	// Paid records that money has left the account.
	Paid struct {
		Teller string
		Number uint64
		To     string
		Amount int
	}
	// Received records that money has arrived.
	Received struct {
		From   string
		Number uint64
		Amount int
	}
	// Confirmed records that the oldest open payment has arrived.
	Confirmed struct{}
)

func (Paid) isEvent()      {}
func (Received) isEvent()  {}
func (Confirmed) isEvent() {}

// State is the state of an account.
type State struct {
	Balance int
	Ordered map[string]Receipt // receipt of each teller's last order
	Sent    uint64             // number of the last payment from this account
	Open    []Payment          // unconfirmed payments, oldest first
	Seen    map[string]uint64  // number of the last payment from each other account
}

// Payment is a payment that isn't confirmed.
type Payment struct {
	Number uint64
	To     string
	Amount int
}

var errAmount = errors.New("the amount must be greater than zero")

// register registers all types that are sent between nodes or stored.
func register(r *codec.Registry) error {
	return errors.Join(
		codec.Register[Order](r, "bank.Order.v1"),
		codec.Register[Credit](r, "bank.Credit.v1"),
		codec.Register[Confirm](r, "bank.Confirm.v1"),
		codec.Register[Read](r, "bank.Read.v1"),
		codec.Register[CountShared](r, "bank.CountShared.v1"),
		codec.Register[Receipt](r, "bank.Receipt.v1"),
		codec.Register[Statement](r, "bank.Statement.v1"),
		codec.Register[Paid](r, "bank.Paid.v1"),
		codec.Register[Received](r, "bank.Received.v1"),
		codec.Register[Confirmed](r, "bank.Confirmed.v1"),
		codec.Register[State](r, "bank.State.v1"),
		codec.RegisterError(r, "bank.Amount.v1", errAmount),
	)
}

// repeatAfter is how long an account waits for a confirmation before it sends a payment
// again.
const repeatAfter = time.Second

// Account is the behaviour of an account. Messages may be lost and repeated, but each payment
// counts once: it is stored before it is sent, and sent until it is confirmed. An account
// sends one payment at a time. So the payments from one account to another arrive in order,
// and the number of the last one is all that the receiver has to remember.
type Account struct {
	persistence.Effects[State, Event]
	id string
	at func(id string) actor.Ref[Command] // finds the other accounts
}

// Decide turns a command into events, messages and answers.
func (a Account) Decide(s State, c Command) persistence.Effect[State, Event] {
	switch c := c.(type) {
	case Order:
		receipt := func(s State) Receipt {
			r := s.Ordered[c.Teller]
			r.Open = len(s.Open)
			return r
		}
		switch {
		case c.Amount <= 0:
			return a.Refuse(errAmount)
		case c.Number <= s.Ordered[c.Teller].Order: // the first answer was lost
			return persistence.ReplyWith(a.None(), c, receipt)
		}
		paid := a.Persist(Paid{Teller: c.Teller, Number: c.Number, To: c.To, Amount: c.Amount})
		paid = persistence.ReplyWith(paid, c, receipt)
		if len(s.Open) > 0 { // an earlier payment must be confirmed first
			return paid
		}
		return paid.Then(a.send)
	case Credit:
		confirm := func(*actor.Context, State) { a.at(c.From).Tell(Confirm{Number: c.Number}) }
		if c.Number <= s.Seen[c.From] { // the first confirmation was lost
			return a.None().Then(confirm)
		}
		return a.Persist(Received(c)).Then(confirm)
	case Confirm:
		if len(s.Open) == 0 || s.Open[0].Number != c.Number { // a duplicate confirmation
			return a.None()
		}
		return a.Persist(Confirmed{}).Then(a.send)
	case repeat:
		return a.None().Then(a.send)
	case Read:
		return persistence.Reply(a.None(), c, Statement{Balance: s.Balance, Open: len(s.Open)})
	case CountShared:
		return a.None().Then(func(ctx *actor.Context, _ State) {
			actor.Reply(ctx, c, persistence.StatsOf(ctx.System()).SharedCommands)
		})
	}
	return a.Unhandled()
}

// Evolve applies an event.
func (Account) Evolve(s State, e Event) State {
	switch e := e.(type) {
	case Paid:
		s.Sent++
		s.Balance -= e.Amount
		s.Open = append(s.Open, Payment{Number: s.Sent, To: e.To, Amount: e.Amount})
		s.Ordered = with(s.Ordered, e.Teller, Receipt{Order: e.Number, Payment: s.Sent})
	case Received:
		s.Balance += e.Amount
		s.Seen = with(s.Seen, e.From, e.Number)
	case Confirmed:
		s.Open = s.Open[1:]
	}
	return s
}

func with[V any](m map[string]V, key string, v V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = v
	return m
}

// Signal sends the oldest open payment again after a crash.
func (a Account) Signal(ctx *actor.Context, s State, signal any) {
	if _, ok := signal.(persistence.RecoveryCompleted); ok {
		a.send(ctx, s)
	}
}

// send sends the oldest open payment, and repeats it later unless it has been confirmed by then.
func (a Account) send(ctx *actor.Context, s State) {
	if len(s.Open) == 0 {
		ctx.CancelKey(repeat{})
		return
	}
	p := s.Open[0]
	a.at(p.To).Tell(Credit{From: a.id, Number: p.Number, Amount: p.Amount})
	ctx.AfterKey(repeat{}, repeatAfter, repeat{})
}
