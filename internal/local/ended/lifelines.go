package ended

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifeline"
)

// Lifelines returns the keeper that remoting has registered, or an error if the system has no remoting.
func Lifelines(sys *actor.System) (lifeline.Keeper, error) {
	return actor.Extension(sys, func(*actor.System) (lifeline.Keeper, error) { return nil, errors.ErrUnsupported })
}
