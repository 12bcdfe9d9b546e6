package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/codec"
)

// Store keeps one [Record] for each name. Implementations must be safe for concurrent use,
// and by many processes if they are made for that.
type Store interface {
	// Get returns the record of a name, or the zero Record if there is none yet. The
	// record may have been replaced a moment ago.
	Get(ctx context.Context, name string) (Record, error)
	// Swap replaces old with next if the record still has the version of old. The version
	// of next must be the following one. If several callers swap the same version, one
	// succeeds and all others get [ErrChanged]. After any other error, the swap may or may
	// not have happened.
	Swap(ctx context.Context, name string, old, next Record) error
}

// StoreProvider is an optional interface of a journal whose database also stores leases. Package troupe uses that store for
// persistent entities with LeaseFailover.
type StoreProvider interface {
	// Leases returns the leases in the journal's database. They can be used until the journal is closed.
	Leases() Store
}

// Record is what a store keeps for one lease.
type Record struct {
	// Version counts the changes, including renewals. 0 means that there was none.
	Version uint64
	// Owner holds the lease. It is empty if the lease is free.
	Owner string
	// Token is the token of the latest owner.
	Token Token
	// TTL is how long the owner can go without a renewal.
	TTL time.Duration
}

// Token numbers the holders of a lease: each new holder gets a larger one. Whatever the
// lease protects should remember the largest token it has seen, and refuse smaller ones.
type Token uint64

// The kinds of errors, for errors.Is.
var (
	// ErrChanged: the record to swap has been changed in the meantime.
	ErrChanged = codec.NewError("troupe.lease.Changed", "the record has changed")
	// ErrHeld: another owner holds the lease, or may hold it.
	ErrHeld = codec.NewError("troupe.lease.Held", "lease is held by another")
	// ErrUnknown: the store didn't answer, so the holder isn't known. Assume that this
	// owner doesn't hold the lease.
	ErrUnknown = errors.New("it isn't known who holds the lease")
	// ErrLost: this owner held the lease and no longer does.
	ErrLost = errors.New("lease was lost")
)

// HeldError is an [ErrHeld] with the owner that holds the lease.
type HeldError struct{ Owner string }

// Error names the owner.
func (e *HeldError) Error() string { return ErrHeld.Error() + ": " + e.Owner }

// Unwrap returns ErrHeld.
func (e *HeldError) Unwrap() error { return ErrHeld }

// Limits for names and owners, so that every store can keep them.
const (
	nameMax  = 100
	maxOwner = 300
)

// ValidName returns an error if name isn't a valid name for a lease: 1 to 100 ASCII
// letters, digits, dots, dashes and underscores, and no dot at the start.
func ValidName(name string) error {
	bad := name == "" || len(name) > nameMax || name[0] == '.'
	for _, r := range name {
		bad = bad || !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' || r == '_')
	}
	if bad {
		return fmt.Errorf("lease name %q: want 1 to %d letters, digits, dots, dashes or underscores, and no dot first", name, nameMax)
	}
	return nil
}
