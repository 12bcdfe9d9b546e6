package main

import (
	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/examples/shop/payments"
)

// register assigns wire names to the types and errors that are stored or sent between nodes. The
// names must never change.
func register(n *troupe.Node) error {
	return n.Register(
		troupe.Named[Deliver]("shop.Deliver.v1"),
		troupe.Named[Reserve]("shop.Reserve.v1"),
		troupe.Named[Release]("shop.Release.v1"),
		troupe.Named[GetLevel]("shop.GetLevel.v1"),
		troupe.Named[Level]("shop.Level.v1"),
		troupe.Named[Reservation]("shop.Reservation.v1"),
		troupe.Named[Delivered]("shop.Delivered.v1"),
		troupe.Named[Reserved]("shop.Reserved.v1"),
		troupe.Named[Released]("shop.Released.v1"),

		troupe.Named[Book]("shop.Book.v1"),
		troupe.Named[Cancel]("shop.Cancel.v1"),
		troupe.Named[GetSummary]("shop.GetSummary.v1"),
		troupe.Named[Summary]("shop.Summary.v1"),
		troupe.Named[Booked]("shop.Booked.v1"),
		troupe.Named[Cancelled]("shop.Cancelled.v1"),

		troupe.Named[GetQuote]("shop.GetQuote.v1"),
		troupe.Named[Quote]("shop.Quote.v1"),
		troupe.Named[Update]("shop.Update.v1"),
		troupe.Named[tick]("shop.Tick.v1"),

		troupe.NamedError("shop.SoldOut.v1", errSoldOut),
		troupe.NamedError("shop.TooLate.v1", errTooLate),
		troupe.NamedError("shop.Declined.v1", payments.ErrDeclined),
	)
}
