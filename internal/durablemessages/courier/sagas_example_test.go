package courier_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Auction is the state of the entity that sends the messages.
type Auction struct{ Status string }

// Changed is the event of an auction.
type Changed struct{ Status string }

// AuctionCommand is Close, Pay or PaymentRefused.
type AuctionCommand interface{ actor.Protocol[AuctionCommand] }

type Close struct {
	actor.MessageOf[AuctionCommand]
	Buyer string
}

type Pay struct {
	actor.MessageOf[AuctionCommand]
	Receipt string
}

type PaymentRefused struct {
	actor.MessageOf[AuctionCommand]
	persistence.Refusal
}

// Sale is the state of the saga that settles an auction.
type Sale struct{ Buyer, Receipt string }

const Paid saga.Signal[string] = "paid"

type Auctions struct {
	persistence.Effects[Auction, Changed]
	id    string
	sales saga.Outbox[Sale]
}

func (b Auctions) Decide(_ Auction, command AuctionCommand) persistence.Effect[Auction, Changed] {
	switch c := command.(type) {
	case Close:
		return b.Persist(Changed{Status: "closed"}).Send(b.sales.Begin(b.id, Sale{Buyer: c.Buyer}))
	case Pay:
		paid := b.sales.Signal(b.id, Paid.With(c.Receipt)).IfRefused(PaymentRefused{})
		return b.Persist(Changed{Status: "paid"}).Send(paid)
	case PaymentRefused:
		return b.Persist(Changed{Status: "refund due: " + c.Reason})
	}
	return b.Unhandled()
}

func (Auctions) Evolve(_ Auction, e Changed) Auction { return Auction(e) }

type auctionHouse struct {
	auctions *troupe.Entities[AuctionCommand]
	sales    *saga.Sagas[Sale]
}

func (h *auctionHouse) setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(troupe.Named[Changed]("house.Changed.v1"), troupe.Named[Close]("house.Close.v1"),
		troupe.Named[Pay]("house.Pay.v1"), troupe.Named[PaymentRefused]("house.PaymentRefused.v1")))
	toSales := troupe.Must(troupe.SagaOutbox[Sale](n, "auction", "sale"))
	h.auctions = troupe.Must(troupe.EventSourcedFunc(n, "auction", func(e *troupe.Entity) Auctions {
		return Auctions{id: e.ID(), sales: toSales}
	}))
	h.sales = troupe.Must(troupe.Saga(n, "sale", []saga.Step[Sale]{
		saga.Await(Paid, 72*time.Hour, keepReceipt),
		{Name: "ship", Do: ship},
	}))
	return nil
}

func keepReceipt(s *Sale, receipt string) error {
	s.Receipt = receipt
	return nil
}

func ship(context.Context, saga.Call, *Sale) error { return nil }

func TestClosingAnAuctionBeginsItsSale(t *testing.T) {
	auctions := Auctions{id: "7"}
	played := persistencetest.Play(t, auctions, []AuctionCommand{Close{Buyer: "ada"}}...)
	require.Equal(t, []persistence.Message{auctions.sales.Begin("7", Sale{Buyer: "ada"})}, played.Messages)
}

func TestAPaidSaleCompletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h auctionHouse
		troupetest.Start(t, h.setup)
		h.auctions.Ref("7").Tell(Close{Buyer: "ada"})
		h.auctions.Ref("7").Tell(Pay{Receipt: "r1"})
		time.Sleep(10 * time.Second)
		sale, err := h.sales.Wait(t.Context(), "7")
		require.NoError(t, err)
		require.Equal(t, Sale{Buyer: "ada", Receipt: "r1"}, sale)
	})
}
