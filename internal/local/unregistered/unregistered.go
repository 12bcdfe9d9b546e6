package unregistered

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/mistake"
	"github.com/troupe-go/troupe/internal/local/access"
)

const kind mistake.Kind = "unregistered"

// Report reports whether an encoder has failed with err because a type isn't registered. If so, it
// logs a warning, unless the system has already warned of that type. The type may be inside an
// envelope.
func Report(sys *actor.System, err error) bool {
	missing, ok := errors.AsType[*codec.UnregisteredError](err)
	if !ok || missing.Type == nil {
		return false
	}
	reporter := access.System(sys).Mistakes
	reporter.Report(kind, missing.Type, "message can't be sent to another node: %v", err)
	return true
}
