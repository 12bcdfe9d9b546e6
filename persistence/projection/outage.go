package projection

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/internal/base/outage"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/persistence"
)

// isOutage reports whether a handler's error says nothing about its event. An event may be why the handler exceeds
// Config.HandleTimeout, and why a write of the handler is refused, so those count as tries unless the network has failed.
func isOutage(err error) bool {
	switch {
	case errors.Is(err, errclass.ErrTemporary):
		return true
	case errors.Is(err, errclass.ErrPermanent):
		return false
	case isUnreachable(err):
		return true
	}
	refused := errors.Is(err, persistence.ErrFenced) || errors.Is(err, persistence.ErrConflict)
	return errclass.Of(err).Temporary() && !refused && !errors.Is(err, errLate)
}

// isUnreachable reports whether a handler's error says that an address hasn't answered.
func isUnreachable(err error) bool {
	_, open := errors.AsType[*breaker.OpenError](err)
	timeout := errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, errLate)
	return open || timeout || outage.Network(err) || outage.NoResponse(err)
}

// isKnownOutage reports whether the handler, a database or a component of Troupe has stated that an error is an outage.
func isKnownOutage(err error) bool {
	ofJournal := errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrInDoubt)
	ofActor := errors.Is(err, actor.ErrTimeout) || errors.Is(err, actor.ErrDeadLetter)
	return errors.Is(err, errclass.ErrTemporary) || ofJournal || ofActor || outage.Database(err)
}

// outageAdvice returns what follows the error of an event at which the projection waits. A known outage gets no advice,
// because skipping would lose a good event.
func (c Config) outageAdvice(event persistence.Position, err error) string {
	if !isUnreachable(err) || isKnownOutage(err) {
		return ""
	}
	declaration := "mark the handler's error with projection.Permanent"
	if c.SkipAfter == 0 && c.StopAfter == 0 {
		declaration += " and set SkipAfter"
	}
	return fmt.Sprintf("; the projection waits for the end of the outage. If only this event fails, %s, or run: troupe projection skip %q %q %d -yes",
		declaration, c.Name, event.ID, event.Seq)
}
