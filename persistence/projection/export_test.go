package projection

import (
	"context"
	"strconv"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// ProbeWithoutRoom returns the events of the first probe for a type, when no further id can be remembered as handled ahead.
func ProbeWithoutRoom(ctx context.Context, sys *actor.System, journal persistence.ReadJournal, typeName string) ([]Event, error) {
	id, _ := identify(ctx, journal)
	r := reader{cfg: Config{Journal: journal}, sys: sys, journal: id, most: probeReadMax}
	q := prober{reader: r, mode: probeKeeps, typeName: typeName, ahead: map[string]persistence.Offset{}}
	for i := range probeIDsMax {
		q.ahead[strconv.Itoa(i)] = persistence.Offset{}
	}
	c, err := q.choose(ctx)
	return c.events, err
}
