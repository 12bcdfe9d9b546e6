package postgres

import (
	"cmp"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// shares holds a node's maximum number of connections for each purpose. The limits are separate, so
// the application's queries can't use up the connections of the journal. Leases borrow the
// connections of the writers and the readers; see leases.onConnection.
type shares struct {
	writers, readers int
	listener         int // connections that LISTEN for other processes' commits
	runtime          int // connections for reminders and projection offsets
	application      int
}

var defaultShares = shares{writers: 4, readers: 4, listener: 1, runtime: 4, application: 8}

// minBudget is the smallest valid ConnectionsMax: one connection each for writers, readers, the
// runtime and the application, and none for the listener.
const minBudget = 4

// shares returns the effective connection limits: those that a Driver has set, or else the defaults
// adjusted by Writers and Readers.
func (c Config) shares() shares {
	if c.limits != nil {
		return *c.limits
	}
	s := defaultShares
	s.writers, s.readers = cmp.Or(c.Writers, s.writers), cmp.Or(c.Readers, s.readers)
	return s
}

func checkBudget(budget int) error {
	if budget != 0 && budget < minBudget {
		return fmt.Errorf("%w: ConnectionsMax is %d; choose at least %d, or 0 for no limit; for fewer connections to the server, put a pooler in between",
			persistence.ErrInvalid, budget, minBudget)
	}
	return nil
}

// within returns connection limits whose sum is at most budget. It assigns connections round-robin
// to the application, readers, writers, runtime and listener, without exceeding their limits in s.
// The first round skips the listener, which is optional. budget must be at least minBudget.
func (s shares) within(budget int) shares {
	var got shares
	type use struct {
		count *int
		most  int
	}
	essential := []use{{&got.application, s.application}, {&got.readers, s.readers}, {&got.writers, s.writers}, {&got.runtime, s.runtime}}
	all := append([]use{essential[0], {&got.listener, s.listener}}, essential[1:]...)
	for uses, before := essential, budget+1; budget < before; uses = all {
		before = budget
		for _, u := range uses {
			if budget > 0 && *u.count < u.most {
				*u.count++
				budget--
			}
		}
	}
	return got
}
