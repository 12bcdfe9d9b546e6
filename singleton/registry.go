package singleton

import (
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/started"
)

// entry is a singleton that was started on a system.
type entry struct {
	config  Config[any] // in force
	manager actor.PID
}

// settingsOf returns what two starts of the same singleton must agree on.
func settingsOf[M any](cfg Config[M]) started.Settings {
	cfg.New, cfg.NewWithEpoch, cfg.Options = nil, nil, nil // functions can't be compared
	lease := cfg.Lease
	cfg.Lease = nil
	return started.Settings{Messages: reflect.TypeFor[M](), Config: fmt.Sprintf("%+v, Lease %T", cfg, lease)}
}
