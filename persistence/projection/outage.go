package projection

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/internal/base/outage"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
)

// isOutage reports whether a handler's error is a temporary failure unrelated to the event, such as
// a network failure. An outage doesn't count towards the number of tries that an event is allowed.
// ErrFenced, ErrConflict and exceeding Config.HandleTimeout aren't outages by themselves, because
// the event may have caused them.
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

// isUnreachable reports whether a handler's error indicates that a remote service didn't respond: a
// network error, an open circuit breaker, or a timeout other than Config.HandleTimeout.
func isUnreachable(err error) bool {
	_, open := errors.AsType[*breaker.OpenError](err)
	timeout := errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, errLate)
	return open || timeout || outage.Network(err) || outage.NoResponse(err)
}

// isKnownOutage reports whether the handler, a database or a component of Troupe has stated that an
// error is an outage.
func isKnownOutage(err error) bool {
	ofJournal := errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrInDoubt)
	ofActor := errors.Is(err, actor.ErrTimeout) || errors.Is(err, actor.ErrDeadLetter)
	return errors.Is(err, errclass.ErrTemporary) || ofJournal || ofActor || outage.Database(err)
}

// outageAdvice returns a suffix for the text of err that tells the operator how to skip the event.
// The advice is for network errors: they count as outages, but may concern just this event's
// destination, such as one customer's webhook.
//
// It returns "" for other errors. It also returns "" if the handler, a database or Troupe has
// declared err an outage, because skipping would then lose a valid event.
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
