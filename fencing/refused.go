package fencing

import (
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/persistence"
)

// Refused is the error of a call whose epoch is too old, and the event that the guard
// publishes. It wraps [persistence.ErrFenced].
type Refused struct {
	// Name is the name of the guarded resource. In errors from [CheckResponse] it is the request's
	// URL.
	Name string
	// Epoch is the epoch that was refused.
	Epoch actor.Epoch
	// Newest is the newest epoch that the guard has seen.
	Newest actor.Epoch
}

// Error returns a message with the refused epoch and the newest epoch.
func (r Refused) Error() string {
	return fmt.Sprintf("%s: %v: the caller has epoch %v, the owner %v", r.Name, persistence.ErrFenced, r.Epoch, r.Newest)
}

// Unwrap returns [persistence.ErrFenced].
func (r Refused) Unwrap() error { return persistence.ErrFenced }

// refuse counts a refusal, publishes it if there is a system, and returns it.
func refuse(count *atomic.Uint64, sys *actor.System, r Refused) error {
	count.Add(1)
	if sys != nil {
		component.Fenced(sys).Add(1)
		sys.Publish(r)
	}
	return r
}
