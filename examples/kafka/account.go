package main

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/persistence"
)

type (
	// Pay is the command that is decoded from a Kafka record. The record's key is the account's id.
	Pay struct {
		Reference string `json:"reference"`
		Cents     int64  `json:"cents"`
	}
	// Paid is the event that is stored and published.
	Paid struct {
		Reference string `json:"reference"`
		Balance   int64  `json:"balance"`
	}
	// Account is the behaviour of an account entity, whose state is its balance in cents.
	Account struct {
		persistence.Effects[int64, Paid]
	}
)

// Decide stores a payment. It needn't check for duplicates, because the feed passes each record to
// the account once.
func (a Account) Decide(balance int64, c Pay) persistence.Effect[int64, Paid] {
	return a.Persist(Paid{c.Reference, balance + c.Cents})
}

// Evolve applies a new event, or one that is replayed during recovery.
func (Account) Evolve(_ int64, e Paid) int64 { return e.Balance }

// decode converts a Kafka record to a command. If it returns an error, the record is sent to the
// dead-letter topic.
func decode(r *feed.Record) (pay Pay, err error) {
	if err := json.Unmarshal(r.Value, &pay); err != nil {
		return pay, fmt.Errorf("not a payment: %w", err)
	}
	if pay.Cents <= 0 {
		return pay, errors.New("cents must be above zero")
	}
	return pay, nil
}
