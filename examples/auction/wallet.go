package main

import (
	"errors"
	"maps"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Wallet is the state of a wallet, in cents.
type Wallet struct {
	Free  int            `json:"free"`
	Holds map[string]int `json:"holds"`
}

// WalletCommand is a command for a wallet.
type WalletCommand interface{ actor.Protocol[WalletCommand] }

// Deposit is answered with the free money.
type Deposit struct {
	actor.MessageOf[WalletCommand]
	actor.Returns[int]
	Cents int    `json:"cents" required:"true" minimum:"1" maximum:"100000000"`
	Key   string `header:"Idempotency-Key" maxLength:"100"`
}

// CommandID lets the receiver recognise a repetition of the command.
func (d Deposit) CommandID() persistence.CommandID { return persistence.CommandID{Key: d.Key} }

// Reserve sets aside the money for an offer, as a hold.
type Reserve struct {
	actor.MessageOf[WalletCommand]
	Auction       string
	Number, Cents int
}

// Release makes the money of a hold available again.
type Release struct {
	actor.MessageOf[WalletCommand]
	Hold string
}

// Capture takes the money of a hold, once.
type Capture struct {
	actor.MessageOf[WalletCommand]
	actor.Returns[bool]
	Hold string
}

// GetWallet requests the wallet's state.
type GetWallet struct {
	actor.MessageOf[WalletCommand]
	actor.Returns[Wallet]
}

// WalletEvent is a stored event of a wallet.
type WalletEvent interface{ isWalletEvent() }

// Deposited records money that was added.
type Deposited struct{ Cents int }

// Reserved records a new hold.
type Reserved struct {
	Hold  string
	Cents int
}

// Released records that the money of a hold is available again.
type Released struct{ Hold string }

// Captured records that the money of a hold was spent.
type Captured struct{ Hold string }

func (Deposited) isWalletEvent() {}
func (Reserved) isWalletEvent()  {}
func (Released) isWalletEvent()  {}
func (Captured) isWalletEvent()  {}

var errFunds = errors.New("not enough money")

// Wallets is the behaviour of every wallet.
type Wallets struct {
	persistence.Effects[Wallet, WalletEvent]
	auctions persistence.Outbox[AuctionCommand]
}

// InitialState returns the state before the first command.
func (Wallets) InitialState() Wallet { return Wallet{Holds: map[string]int{}} }

// Decide returns the effect of a command.
func (b Wallets) Decide(w Wallet, command WalletCommand) persistence.Effect[Wallet, WalletEvent] {
	switch c := command.(type) {
	case Deposit:
		if c.Cents <= 0 {
			return b.Refuse(errInvalid)
		}
		return persistence.Reply(b.Persist(Deposited{c.Cents}), c, w.Free+c.Cents)
	case Reserve:
		if c.Cents > w.Free {
			return b.Refuse(errFunds)
		}
		return b.Persist(Reserved{holdName(c.Auction, c.Number), c.Cents}).Send(b.auctions.To(c.Auction, Funded{Number: c.Number}))
	case Release:
		return b.Persist(Released{c.Hold})
	case Capture:
		if w.Holds[c.Hold] == 0 {
			return persistence.Reply(b.None(), c, false)
		}
		return persistence.Reply(b.Persist(Captured{c.Hold}), c, true)
	case GetWallet:
		return persistence.Reply(b.None(), c, Wallet{w.Free, maps.Clone(w.Holds)})
	}
	return b.Unhandled()
}

// Evolve applies an event to the state.
func (Wallets) Evolve(w Wallet, event WalletEvent) Wallet {
	switch e := event.(type) {
	case Deposited:
		w.Free += e.Cents
	case Reserved:
		w.Free, w.Holds[e.Hold] = w.Free-e.Cents, e.Cents
	case Released:
		w.Free += w.Holds[e.Hold]
		delete(w.Holds, e.Hold)
	case Captured:
		delete(w.Holds, e.Hold)
	}
	return w
}
