package main

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// An account opens with some money. No transfer may leave more than the ceiling in it.
const opening, ceiling = 1000, 1050

// Change moves money into an account, or out of it if the amount is negative. The answer is
// the new balance. A change with a known ID has no further effect, so it may be repeated.
type Change struct {
	actor.MessageOf[Change]
	actor.Returns[int]
	ID     string
	Amount int
	Undoes string // the ID of a change to reverse, in place of Amount; never refused
}

// Changed is the event of an account.
type Changed struct {
	ID     string
	Amount int
}

// Funds is the state of an account.
type Funds struct {
	Balance int
	Changes map[string]int // the amounts of all changes, by ID
}

var errRefused = errors.New("the account has too little or too much")

// Account is the behaviour of an account.
type Account struct {
	persistence.Effects[Funds, Changed]
}

// InitialState implements [persistence.Initializer].
func (Account) InitialState() Funds { return Funds{opening, map[string]int{}} }

// Decide implements [persistence.Behaviour].
func (a Account) Decide(f Funds, c Change) persistence.Effect[Funds, Changed] {
	balance := func(f Funds) int { return f.Balance }
	after := f.Balance + c.Amount
	switch _, known := f.Changes[c.ID]; {
	case known || c.ID == "":
		return persistence.ReplyWith(a.None(), c, balance)
	case c.Undoes != "": // a change that hasn't come yet becomes known, so it has no effect later
		return persistence.ReplyWith(a.Persist(Changed{c.ID, -f.Changes[c.Undoes]}, Changed{c.Undoes, 0}), c, balance)
	case after < 0 || after > ceiling:
		return a.Refuse(errRefused)
	}
	return persistence.ReplyWith(a.Persist(Changed{c.ID, c.Amount}), c, balance)
}

// Evolve implements [persistence.Behaviour].
func (Account) Evolve(f Funds, e Changed) Funds {
	f.Changes[e.ID] += e.Amount
	f.Balance += e.Amount
	return f
}
