package shop_test

import "github.com/troupe-go/troupe/saga"

// The answers of the shop's HTTP API.
type (
	Level struct {
		Product                     string
		Price, Delivered, Available int64
	}
	Order struct {
		Customer, Product    string
		Pieces, Price, Total int64
	}
	Receipt struct {
		Order
		Status saga.Status
	}
	Summary struct{ Pieces, Spent int64 }
	Sales   struct {
		Product         string
		Pieces, Revenue int64
	}
)
