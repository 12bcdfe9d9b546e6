package main

import (
	"context"
	"errors"
	"strconv"

	"github.com/troupe-go/troupe/persistence"
)

// rememberCommands selects the default.
const rememberCommands = 0

// Growing is the state of the entity type growing. The release's program lacks the field Count.
type Growing struct {
	List  List
	Count int // number of events
}

func (g Growing) plus(added List) Growing { return Growing{g.List.plus(added), g.Count + 1} }
func (g Growing) view() View              { return View(g) }

func withRequest(ctx context.Context, c Change) context.Context {
	return persistence.WithRequest(ctx, c.CommandID(), []byte(strconv.Itoa(c.Entry)))
}

func isReused(err error) bool { return errors.Is(err, persistence.ErrKeyReused) }
