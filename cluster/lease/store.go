package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Store keeps one [Record] for each lease name. Implementations must be safe for concurrent use. A
// store that is meant to be shared must also be safe for use by several processes.
type Store interface {
	// Get returns the record of a name, or the zero Record if there is none yet. The
	// record may have been replaced a moment ago.
	Get(ctx context.Context, name string) (Record, error)
	// Swap replaces the record of the named lease with next, if the stored version still equals
	// old.Version. next.Version must be old.Version+1. If several callers swap the same version,
	// one succeeds and all others receive [ErrChanged]. After any other error, the swap may or may
	// not have happened.
	Swap(ctx context.Context, name string, old, next Record) error
}

// StoreProvider is an optional interface of a journal whose database also stores leases. Package
// troupe uses that store for persistent entities with LeaseFailover.
type StoreProvider interface {
	// Leases returns the lease store in the journal's database. The store can be used until the
	// journal is closed.
	Leases() Store
}

// Record is the stored state of one lease.
type Record struct {
	// Version counts the writes of the record, including renewals. It is 0 if the record has never
	// been written.
	Version uint64
	// Owner is the name of the owner that holds the lease. It is empty if the lease is free.
	Owner string
	// Token is the fencing token of the lease's current or most recent holder.
	Token Token
	// TTL is how long the lease stays valid without a renewal.
	TTL time.Duration
}

// Token is a fencing token: each new holder of a lease receives a larger one. The resource that the
// lease protects should remember the largest token it has seen, and refuse smaller ones.
type Token uint64

// Errors of leases and their stores. Test for them with errors.Is.
var (
	// ErrChanged is returned by Store.Swap if the stored record doesn't have the expected version.
	ErrChanged = codec.NewError("troupe.lease.Changed", "the record has changed")
	// ErrHeld means that another owner holds the lease, or may hold it.
	ErrHeld = codec.NewError("troupe.lease.Held", "lease is held by another")
	// ErrUnknown means that the store didn't answer, so the holder isn't known. The caller must
	// assume that it doesn't hold the lease.
	ErrUnknown = errors.New("it isn't known who holds the lease")
	// ErrLost means that this owner held the lease and has lost it without releasing it.
	ErrLost = errors.New("lease was lost")
)

// HeldError is an [ErrHeld] with the owner that holds the lease.
type HeldError struct{ Owner string }

// Error returns the text of ErrHeld followed by the holder's name.
func (e *HeldError) Error() string { return ErrHeld.Error() + ": " + e.Owner }

// Unwrap returns ErrHeld.
func (e *HeldError) Unwrap() error { return ErrHeld }

// Maximum lengths of lease names and owner names, in bytes. Every store can hold names of these
// lengths.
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
		return fmt.Errorf("lease name %s: want 1 to %d letters, digits, dots, dashes or underscores, and no dot first", wire.Excerpt(name), nameMax)
	}
	return nil
}
