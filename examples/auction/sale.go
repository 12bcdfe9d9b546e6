package main

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"maps"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

// Sale is the state of the saga that settles an auction.
type Sale struct {
	Seller string
	Best   Offer
}

// house holds the components that the saga's steps, the projections and the routes use.
type house struct {
	auctions *troupe.Entities[AuctionCommand]
	wallets  *troupe.Entities[WalletCommand]
	painters actor.Ref[Paint]
	board    actor.Ref[BoardCommand]
	reader   troupe.Reader[Auction, AuctionEvent]
	db       *sql.DB
}

// settlement returns the steps of a sale. A payment can't be taken back from the seller, so it must be
// the last step: a saga that doesn't learn its outcome is then parked, instead of refunding the buyer.
func (h *house) settlement() []saga.Step[Sale] {
	return []saga.Step[Sale]{
		{Name: "capture", Do: h.capture, Compensate: h.refund},
		{Name: "pay", Do: h.pay},
	}
}

func (h *house) capture(ctx context.Context, call saga.Call, s *Sale) error {
	_, err := actor.Call(ctx, h.wallets.Ref(s.Best.Bidder), Capture{Hold: holdName(call.ID, s.Best.Number)})
	return err
}

// refund undoes capture. That step may have failed without taking the money, so refund completes
// it before it pays the money back.
func (h *house) refund(ctx context.Context, call saga.Call, s *Sale) error {
	if err := h.capture(ctx, call, s); err != nil {
		return err
	}
	_, err := actor.Call(ctx, h.wallets.Ref(s.Best.Bidder), Deposit{Cents: s.Best.Cents, Key: call.Key})
	return err
}

func (h *house) pay(ctx context.Context, call saga.Call, s *Sale) error {
	_, err := actor.Call(ctx, h.wallets.Ref(s.Seller), Deposit{Cents: s.Best.Cents, Key: call.Key})
	return err
}

// conclude is the saga's final action. It updates the leaderboard, because a failure to do so must
// not undo the sale.
func (h *house) conclude(ctx context.Context, call saga.Call, s *Sale) error {
	status := "void"
	if call.Outcome == saga.Completed {
		status = "settled"
		if _, err := actor.Call(ctx, h.board, Score{Buyer: s.Best.Bidder, Cents: s.Best.Cents, Key: call.Key}); err != nil {
			return err
		}
	}
	_, err := actor.Call(ctx, h.auctions.Ref(call.ID), Conclude{Status: status})
	return err
}

// Paint asks for the thumbnail of an image.
type Paint struct {
	actor.MessageOf[Paint]
	actor.Returns[string]
	Image string
}

// Painter is a worker that pretends to scale an image.
type Painter struct{}

// Receive answers with the name of the thumbnail.
func (Painter) Receive(ctx *actor.Context, job Paint) {
	actor.Reply(ctx, job, fmt.Sprintf("%.4x.png", sha256.Sum256([]byte(job.Image))))
}

// Board maps each buyer to the total that they have spent.
type Board map[string]int

// BoardCommand is a command for the leaderboard.
type BoardCommand interface{ actor.Protocol[BoardCommand] }

// Score adds a purchase to the buyer's total.
type Score struct {
	actor.MessageOf[BoardCommand]
	actor.Returns[bool]
	Buyer string
	Cents int
	Key   string
}

// CommandID lets the receiver recognise a repetition of the command.
func (s Score) CommandID() persistence.CommandID { return persistence.CommandID{Key: s.Key} }

// GetBoard requests the leaderboard.
type GetBoard struct {
	actor.MessageOf[BoardCommand]
	actor.Returns[Board]
}

// Leaderboard is the behaviour of the singleton.
type Leaderboard struct {
	persistence.StateEffects[Board]
}

// InitialState returns the state before the first command.
func (Leaderboard) InitialState() Board { return Board{} }

// Decide returns the effect of a command.
func (b Leaderboard) Decide(board Board, command BoardCommand) persistence.Effect[Board, Board] {
	switch c := command.(type) {
	case Score:
		next := maps.Clone(board)
		next[c.Buyer] += c.Cents
		return persistence.Reply(b.Persist(next), c, true)
	case GetBoard:
		return persistence.Reply(b.None(), c, maps.Clone(board))
	}
	return b.Unhandled()
}
