// Auction is an online auction house with a typed HTTP API. Auctions close at a deadline that late
// bids extend, wallets reserve money through durable messages, a saga settles each sale, workers
// with the role "images" make thumbnails, and a singleton keeps a leaderboard.
package main

import (
	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/saga"
)

func main() {
	openAPI := httpapi.Describe(apiConfig, new(house).routes)
	troupe.Main("auction", troupe.Options{Drivers: []persistence.Driver{sqlite.Driver{}}, OpenAPI: openAPI}, setup)
}

func setup(n *troupe.Node) error {
	troupe.MustSucceed(register(n))
	h := &house{db: troupe.Must(n.DB())}
	toWallets := troupe.Must(troupe.Outbox[WalletCommand](n, "auction", "wallet"))
	toAuctions := troupe.Must(troupe.Outbox[AuctionCommand](n, "wallet", "auction"))
	toSales := troupe.Must(troupe.SagaOutbox[Sale](n, "auction", "sale"))

	troupe.Must(troupe.Reminders(n, "auction", func(d reminder.Delivery) AuctionCommand { return Due{Delivery: d} }))
	h.auctions = troupe.Must(troupe.EventSourcedFunc(n, "auction", func(e *troupe.Entity) Auctions {
		return Auctions{id: e.ID(), wallets: toWallets, sales: toSales}
	}))
	h.reader = troupe.Must(troupe.NewReader[Auction, AuctionEvent](n, h.auctions))

	h.wallets = troupe.Must(troupe.EventSourced(n, "wallet", Wallets{auctions: toAuctions}))

	h.board = troupe.Must(troupe.DurableStateSingleton(n, "leaderboard", Leaderboard{}))

	h.painters = troupe.Must(troupe.Workers(n, "painter", "images", func() actor.Receiver[Paint] { return Painter{} }))
	troupe.Must(troupe.Saga(n, "sale", h.settlement(), saga.Config[Sale]{Finally: saga.Step[Sale]{Name: "conclude", Do: h.conclude}}))
	troupe.Must(troupe.Projection(n, "illustrate", h.auctions, h.illustrate))
	troupe.Must(h.db.ExecContext(n.Context(), schema))
	troupe.Must(troupe.SQLStateProjection(n, "listing", h.auctions, storeListing))
	return httpapi.Serve(n, apiConfig, h.routes)
}
