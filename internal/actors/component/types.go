package component

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
)

// TypesAnnouncer is the function that remoting registers as a system extension in order to
// implement [AnnounceTypes].
type TypesAnnouncer func()

// AnnounceTypes lets the peers compare their message types with those that are registered now. Call
// it once, when the program has registered all its types. It does nothing if the system has no
// remoting.
func AnnounceTypes(sys *actor.System) {
	announce, err := actor.Extension(sys, func(*actor.System) (TypesAnnouncer, error) { return nil, errors.ErrUnsupported })
	if err == nil {
		announce()
	}
}
