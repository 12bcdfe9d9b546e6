package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

// Auction is the state of an auction.
type Auction struct {
	Status   string        `json:"status"` // open, due, sold, unsold, settled or void
	Seller   string        `json:"seller"`
	Title    string        `json:"title"`
	Minimum  int           `json:"minimum"`
	Deadline time.Time     `json:"deadline"`
	Grace    time.Duration `json:"-"` // minimum time that remains after an accepted bid
	Best     Offer         `json:"best"`
	Offers   int           `json:"offers"`
	Pending  map[int]Offer `json:"pending,omitempty"` // the offers on which a wallet has yet to decide
	Thumb    string        `json:"thumb,omitempty"`
}

// Offer is one bid.
type Offer struct {
	Number int    `json:"number"`
	Bidder string `json:"bidder"`
	Cents  int    `json:"cents"`
}

// AuctionCommand is a command for an auction.
type AuctionCommand interface{ actor.Protocol[AuctionCommand] }

// Open starts an auction, and is answered with its deadline.
type Open struct {
	actor.MessageOf[AuctionCommand]
	actor.Returns[time.Time]
	persistence.Timed
	Seller       string
	Title        string `json:"title" maxLength:"200"`
	Image        string `json:"image" maxLength:"200"`
	Minimum      int    `json:"minimum" required:"true" minimum:"1"`
	Seconds      int    `json:"seconds" required:"true" minimum:"1" maximum:"2592000"`
	GraceSeconds int    `json:"graceSeconds" minimum:"0" maximum:"3600"`
}

// Bid is answered with the offer's number. The offer counts once the bidder's wallet has reserved
// the money.
type Bid struct {
	actor.MessageOf[AuctionCommand]
	actor.Returns[int]
	persistence.Timed
	Bidder string
	Cents  int    `json:"cents" required:"true" minimum:"1"`
	Key    string `header:"Idempotency-Key" required:"true" minLength:"1" maxLength:"100"`
}

// CommandID lets the receiver recognise a repeated bid. It includes the bidder, so that the keys of
// different bidders never collide.
func (b Bid) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: b.Bidder + "/" + b.Key}
}

// Funded reports that a wallet has reserved the money for an offer.
type Funded struct {
	actor.MessageOf[AuctionCommand]
	persistence.Timed
	Number int
}

// Unfunded reports that a wallet has refused to reserve the money for an offer.
type Unfunded struct {
	actor.MessageOf[AuctionCommand]
	persistence.Refusal
	Number int
}

// Due is the reminder that the deadline has passed.
type Due struct {
	actor.MessageOf[AuctionCommand]
	reminder.Delivery
}

// Illustrate sets the auction's thumbnail.
type Illustrate struct {
	actor.MessageOf[AuctionCommand]
	actor.Returns[bool]
	Thumb string
}

// Conclude records the result of the auction's sale.
type Conclude struct {
	actor.MessageOf[AuctionCommand]
	actor.Returns[bool]
	Status string
}

// AuctionEvent is a stored event of an auction.
type AuctionEvent interface{ isAuctionEvent() }

// Opened records the terms of a new auction.
type Opened struct {
	Seller, Title, Image string
	Minimum              int
	Deadline             time.Time
	Grace                time.Duration
}

// Offered records a bid that waits for its bidder's wallet.
type Offered struct{ Offer Offer }

// Accepted records that an offer is now the best one.
type Accepted struct {
	Number   int
	Deadline time.Time
}

// Dropped records that an offer was outbid or not funded.
type Dropped struct {
	Number int
	Reason string
}

// Lapsed records that the deadline has passed while offers were still pending.
type Lapsed struct{}

// Closed records the end of the bidding.
type Closed struct {
	Seller string
	Best   Offer
}

// Illustrated records the thumbnail.
type Illustrated struct{ Thumb string }

// Concluded records the result of the sale.
type Concluded struct{ Status string }

func (Opened) isAuctionEvent()      {}
func (Offered) isAuctionEvent()     {}
func (Accepted) isAuctionEvent()    {}
func (Dropped) isAuctionEvent()     {}
func (Lapsed) isAuctionEvent()      {}
func (Closed) isAuctionEvent()      {}
func (Illustrated) isAuctionEvent() {}
func (Concluded) isAuctionEvent()   {}

var (
	errInvalid = errors.New("a value is missing or out of range")
	errExists  = errors.New("the auction exists")
	errUnknown = errors.New("no such auction")
	errClosed  = errors.New("the auction is closed")
	errTooLow  = errors.New("the bid is too low")
)

// Auctions is the behaviour of an auction.
type Auctions struct {
	persistence.Effects[Auction, AuctionEvent]
	id      string
	wallets persistence.Outbox[WalletCommand]
	sales   saga.Outbox[Sale]
}

// InitialState returns the state before the first command.
func (Auctions) InitialState() Auction { return Auction{Pending: map[int]Offer{}} }

// Decide returns the effect of a command.
func (b Auctions) Decide(a Auction, command AuctionCommand) persistence.Effect[Auction, AuctionEvent] {
	if _, opens := command.(Open); !opens && a.Status == "" {
		return b.Refuse(errUnknown)
	}
	switch c := command.(type) {
	case Open:
		if a.Status != "" {
			return b.Refuse(errExists)
		}
		if c.Seller == "" || c.Seconds <= 0 || c.Minimum <= 0 {
			return b.Refuse(errInvalid)
		}
		deadline := c.Now.Add(time.Duration(c.Seconds) * time.Second)
		opened := Opened{c.Seller, c.Title, c.Image, c.Minimum, deadline, time.Duration(c.GraceSeconds) * time.Second}
		return persistence.Reply(b.Persist(opened).Remind(closeAt(deadline)), c, deadline)
	case Bid:
		if a.Status != "open" || !c.Now.Before(a.Deadline) {
			return b.Refuse(errClosed)
		}
		if c.Cents < a.Minimum || c.Cents <= a.Best.Cents {
			return b.Refuse(errTooLow)
		}
		offer := Offer{a.Offers + 1, c.Bidder, c.Cents}
		reserve := b.wallets.To(c.Bidder, Reserve{Auction: b.id, Number: offer.Number, Cents: c.Cents})
		return persistence.Reply(b.Persist(Offered{offer}).Send(reserve.IfRefused(Unfunded{Number: offer.Number})), c, offer.Number)
	case Funded:
		offer := a.Pending[c.Number]
		if offer.Cents <= a.Best.Cents {
			return b.drop(a, c.Number, "outbid").Send(b.release(offer))
		}
		deadline := a.Deadline
		if late := c.Now.Add(a.Grace); late.After(deadline) {
			deadline = late
		}
		effect := b.Persist(Accepted{c.Number, deadline}).Remind(closeAt(deadline))
		if a.Best.Bidder != "" {
			effect = effect.Send(b.release(a.Best))
		}
		return effect
	case Unfunded:
		return b.drop(a, c.Number, c.Reason)
	case Due:
		if len(a.Pending) > 0 {
			return persistence.Reply(b.Persist(Lapsed{}), c, reminder.Done{})
		}
		return persistence.Reply(b.close(a), c, reminder.Done{})
	case Illustrate:
		if a.Thumb == c.Thumb {
			return persistence.Reply(b.None(), c, false)
		}
		return persistence.Reply(b.Persist(Illustrated{c.Thumb}), c, true)
	case Conclude:
		if a.Status != "sold" {
			return persistence.Reply(b.None(), c, false)
		}
		return persistence.Reply(b.Persist(Concluded{c.Status}), c, true)
	}
	return b.Unhandled()
}

// drop ends an offer, and closes an auction that has waited only for that offer.
func (b Auctions) drop(a Auction, number int, reason string) persistence.Effect[Auction, AuctionEvent] {
	if a.Status == "due" && len(a.Pending) == 1 {
		return b.close(a, Dropped{number, reason})
	}
	return b.Persist(Dropped{number, reason})
}

// close stores the given events and ends the auction. If there is a winner, the same write stores
// the message that begins the sale.
func (b Auctions) close(a Auction, events ...AuctionEvent) persistence.Effect[Auction, AuctionEvent] {
	effect := b.Persist(append(events, Closed{a.Seller, a.Best})...)
	if a.Best.Bidder == "" {
		return effect
	}
	return effect.Send(b.sales.Begin(b.id, Sale{a.Seller, a.Best}))
}

func (b Auctions) release(o Offer) persistence.Message {
	return b.wallets.To(o.Bidder, Release{Hold: holdName(b.id, o.Number)})
}

func closeAt(t time.Time) persistence.Reminder { return persistence.Reminder{Name: "close", At: t} }

func holdName(auction string, number int) string { return fmt.Sprint(auction, "#", number) }

// Evolve applies an event to the state.
func (Auctions) Evolve(a Auction, event AuctionEvent) Auction {
	switch e := event.(type) {
	case Opened:
		a.Status, a.Seller, a.Title, a.Minimum, a.Deadline, a.Grace = "open", e.Seller, e.Title, e.Minimum, e.Deadline, e.Grace
	case Offered:
		a.Offers, a.Pending[e.Offer.Number] = e.Offer.Number, e.Offer
	case Accepted:
		a.Status, a.Best, a.Deadline = "open", a.Pending[e.Number], e.Deadline
		delete(a.Pending, e.Number)
	case Dropped:
		delete(a.Pending, e.Number)
	case Lapsed:
		a.Status = "due"
	case Closed:
		a.Status = "sold"
		if e.Best.Bidder == "" {
			a.Status = "unsold"
		}
	case Illustrated:
		a.Thumb = e.Thumb
	case Concluded:
		a.Status = e.Status
	}
	return a
}
