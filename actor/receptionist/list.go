package receptionist

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// Registration lists the actors that are registered under one key.
type Registration struct {
	// Key is the name of the service and the Go type of its messages, with a space between them.
	Key string
	// Refs are the registered actors.
	Refs []actor.PID
}

// Services returns one page of the services that have registered actors, sorted by key. The page
// has at most limit entries, whose keys are all greater than after. Services is meant for
// operators; programs use [ServiceKey.Find]. It doesn't start a receptionist, and blocks like
// [actor.Ask].
func Services(ctx context.Context, s *actor.System, after string, limit int) (page []Registration, err error) {
	listed, err := directory.List(ctx, s, directory.Service, after, limit)
	if err != nil {
		return nil, fmt.Errorf("list the services: %w", err)
	}
	for _, l := range listed {
		page = append(page, Registration(l))
	}
	return page, nil
}

// Ref returns the ref of the system's receptionist, the actor that watches the registered actors and
// notifies subscribers. The first call starts it. The ref serves to inspect that actor, which accepts
// no messages from programs.
func Ref(s *actor.System) (actor.PID, error) {
	d, err := directory.Open(s)
	if err != nil {
		return actor.PID{}, err
	}
	return d.Receptionist(), nil
}
