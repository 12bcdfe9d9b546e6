// Package model has structs that the durable state of another package contains.
package model

type (
	Price struct{ Cents int }
	Stock struct {
		Article string `troupe:"key"`
		Count   int
	}
)
