package payments

import (
	"context"
	"maps"
	"sync"
)

// Limit is the highest amount that the mock accepts, in cents.
const Limit = 100_000

// Mock is a provider with a ledger in memory. It is safe for concurrent use.
type Mock struct {
	mu     sync.Mutex
	ledger map[string]Entry
}

// Entry is the ledger's record for one idempotency key. Order and Amount are zero if the refund
// arrived before its charge.
type Entry struct {
	Order    string `json:"order"`
	Amount   int64  `json:"amount"`
	Refunded bool   `json:"refunded"`
}

// NewMock returns a mock with an empty ledger.
func NewMock() *Mock { return &Mock{ledger: map[string]Entry{}} }

// Charge implements [Provider].
func (m *Mock) Charge(_ context.Context, c Charge) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	entry, known := m.ledger[c.Key]
	if entry.Refunded || c.Amount < 1 || c.Amount > Limit {
		return ErrDeclined
	}
	if !known {
		m.ledger[c.Key] = Entry{Order: c.Order, Amount: c.Amount}
	}
	return nil
}

// Refund implements [Provider].
func (m *Mock) Refund(_ context.Context, r Refund) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.ledger[r.Key]
	entry.Refunded = true
	m.ledger[r.Key] = entry
	return nil
}

// Ledger returns a copy of the entries, by key.
func (m *Mock) Ledger() map[string]Entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.ledger)
}
