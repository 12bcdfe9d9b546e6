package mistake

import (
	"errors"

	"github.com/troupe-go/troupe/codec"
)

const unregistered Kind = "unregistered"

// ReportUnregistered reports whether an encoder has failed with err because a type isn't
// registered. If so, it logs a warning, unless the system has already warned of that type. The type
// may be inside an envelope.
func (r *Reporter) ReportUnregistered(err error) bool {
	missing, ok := errors.AsType[*codec.UnregisteredError](err)
	if !ok || missing.Type == nil {
		return false
	}
	r.Report(unregistered, missing.Type, "message can't be sent to another node: %v", err)
	return true
}
