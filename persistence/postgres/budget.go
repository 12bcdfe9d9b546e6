package postgres

import (
	"cmp"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// shares are the most connections of each use. No use borrows from another, so the application's queries can't
// delay the journal or the leases, which use the connections of the writers.
type shares struct {
	writers, readers int
	listener         int // see hints
	runtime          int // reminders and offsets
	application      int
}

var defaultShares = shares{writers: 4, readers: 4, listener: 1, runtime: 4, application: 8}

// minBudget gives each use one connection, except the listener.
const minBudget = 4

// shares returns the limits that are in force.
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

// within divides a budget of at least minBudget connections among the uses, in turns. No use gets more than it has in s.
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
