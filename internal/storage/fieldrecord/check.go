package fieldrecord

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/storage/fields"
	"github.com/troupe-go/troupe/internal/storage/latest"
	"github.com/troupe-go/troupe/persistence"
)

// maxConflicts limits how often one attempt starts again because another node has changed the record.
// Nodes of the same release conflict only once, because they then find their types recorded.
const maxConflicts = 10

// check compares the types of one [Subject] with its record, and records them.
type check struct {
	Subject
	sys     *actor.System
	layouts *fields.Index

	refusal atomic.Pointer[error] // set for good if a field may have been renamed
	// isAccepted is set once the data may be read, and isRecorded once the record needs no more writes.
	isAccepted, isRecorded atomic.Bool
	hasWarned              atomic.Bool
}

// beforeRead is the component.FieldCheck of the subject.
func (c *check) beforeRead(ctx context.Context, isOwner bool) error {
	switch refusal := c.refusal.Load(); {
	case refusal != nil:
		return *refusal
	case c.isRecorded.Load():
		return nil
	case c.isAccepted.Load():
		// The release may already have stored data, so it is recorded whatever has happened to the record
		// since. A failure doesn't concern the recovery, and the next one tries again.
		if isOwner {
			_ = c.attempt(ctx, records)
		}
		return nil
	}
	steps := compares | accepts
	if isOwner {
		steps |= records
	}
	return c.attempt(ctx, steps)
}

// steps selects what [check.attempt] does after it has read the record.
type steps uint8

const (
	compares steps = 1 << iota // look for renamed fields
	accepts                    // allow reads if there are none
	records                    // add the types to the record
)

// attempt reads the record, and performs the steps. It returns the refusal, or the reason why the record
// can't be read. A failed write is only logged, because a database that is read-only must not stop a
// program.
func (c *check) attempt(ctx context.Context, steps steps) (err error) {
	defer contain.PanicAs(&err) // the journal may be the program's own
	value, reg := latest.Value{Journal: c.Config.Journal, ID: c.recordID()}, c.sys.Registry()
	types := c.storedTypes(reg, c.layouts)
	if len(types) == 0 { // as with Troupe's own entities, or events that encode themselves
		c.conclude(steps, nil)
		return nil
	}
	var failure error
	for range maxConflicts {
		stored, version, err := value.Load(ctx)
		if errors.Is(err, persistence.ErrInvalid) { // a retry won't help
			failure = err
			break
		}
		if err != nil && !errors.Is(err, persistence.ErrCorrupt) {
			return fmt.Errorf("read the record of stored fields in %q: %w", value.ID, err)
		}
		r, malformed := decodeRecord(stored)
		if damage := errors.Join(err, malformed); damage != nil {
			c.warn(damage, "the record of stored fields is damaged, so renamed fields go unnoticed in this start")
		}
		if steps&compares != 0 {
			if refusal := errclass.Mark(r.compare(reg, types), errclass.ErrPermanent); refusal != nil {
				c.refusal.Store(&refusal)
				return refusal
			}
		}
		failure = nil
		if steps&records == 0 {
			break
		}
		r.add(reg, types)
		if next, _ := json.Marshal(r); !bytes.Equal(next, stored) { // a record consists of strings and numbers
			failure = value.Replace(ctx, version, next, c.sys.Clock().Now())
		}
		if !errors.Is(failure, persistence.ErrConflict) {
			break
		}
	}
	c.conclude(steps, failure)
	return nil
}

// conclude notes the result of an attempt that has found no renamed field. failure is the journal's error.
func (c *check) conclude(steps steps, failure error) {
	if failure != nil {
		c.warn(failure, "the stored fields can't be recorded, so the next release may rename one unnoticed")
	}
	if steps&accepts != 0 {
		c.isAccepted.Store(true)
	}
	if steps&records != 0 {
		c.isRecorded.Store(failure == nil || errors.Is(failure, persistence.ErrInvalid))
	}
}

// warn logs a message, unless the check has logged one before.
func (c *check) warn(cause error, message string) {
	if !c.hasWarned.Swap(true) {
		c.sys.Log().Warn().Str("id", c.recordID()).Err(cause).Msg(c.label() + ": " + message)
	}
}
