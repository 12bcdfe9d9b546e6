package outlet

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/storage/clone"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
	"github.com/troupe-go/troupe/internal/wire"
)

// Settings configure a [Group].
type Settings struct {
	// Every and AnswerEarly are BackupEvery and AnswerBeforeBackup of sharding.Config.
	Every       time.Duration
	AnswerEarly bool
	Saved       bool // whether the type has a store, so that its states outlive a passivation
}

// Group holds what the outlets of one entity type share on a host. It is safe for concurrent use.
type Group struct {
	Settings
	sys      *actor.System
	visitor  lifecycle.Visitor[actor.PID]
	account  *overload.Account
	held     overload.Queue // the memory of the waiting answers
	attempts deliveries.Finder
	cloner   cloner
	skipped  atomic.Uint64
}

// NewGroup returns a group without outlets.
func NewGroup(sys *actor.System, s Settings) *Group {
	internals := access.System(sys)
	return &Group{Settings: s, sys: sys, visitor: internals.Visitor, account: internals.Account, cloner: &clone.Cloner{CopiesTypedErrors: true}}
}

// Count changes the bytes that the group counts against the memory limit, without any check.
func (g *Group) Count(change int) { Count(g.account, &g.held, change) }

// Count changes the bytes that q counts against the memory limit of account, without any check.
func Count(account *overload.Account, q *overload.Queue, change int) {
	switch {
	case account.Limit() == 0:
	case change > 0:
		account.Force(q, int64(change))
	default:
		account.Release(q, int64(-change))
	}
}

func (g *Group) notSafe(cause error) error {
	if g.Saved {
		return fmt.Errorf("the entity's state can't be saved: %w", cause)
	}
	return fmt.Errorf("the entity's state can't be backed up: %w", cause)
}

// cloner hides the generic maps of a clone.Cloner, which every package that names a node would otherwise compile.
type cloner interface {
	IsFlat(value any) bool
	Clone(value any) (copied any, bytes int)
}

// detached returns an answer that shares no memory with msg. Without backups, msg would be encoded before
// the entity continues, so it may contain a slice or a map of the state, which the next message changes.
func (g *Group) detached(msg any) any {
	bare, carried := wire.Split(msg)
	if f, ok := bare.(actor.Failure); ok {
		return carried.On(actor.Failure{Err: g.withFixedText(f.Err)})
	}
	if g.cloner.IsFlat(bare) || g.attempts.First(bare) != nil { // a delivery is confirmed through its pointer
		return msg
	}
	if _, err := g.sys.Registry().Of(bare); err != nil { // it can reach only this node, and there by reference
		return msg
	}
	copied, _ := g.cloner.Clone(bare)
	return carried.On(copied)
}

// withFixedText returns an error whose text no longer depends on the state. Only that text is sent, and a
// clone would lose the error's identity. err may be nil.
func (g *Group) withFixedText(err error) (fixed error) {
	if g.cloner.IsFlat(err) {
		return err
	}
	defer func() {
		if recover() != nil { // the encoder meets the same panic, and reports it
			fixed = err
		}
	}()
	return asks.Reworded{Err: err, Text: err.Error()}
}

// Skipped returns how many functions of sharding.WhenSafe have never run on this host.
func (g *Group) Skipped() uint64 { return g.skipped.Load() }
