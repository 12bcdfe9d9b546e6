package ended

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
)

// Lifelines returns the component of remoting that maintains the lifeline connections of sys, or an
// error if sys has no remoting.
func Lifelines(sys *actor.System) (lifeline.Keeper, error) {
	return actor.Extension(sys, func(*actor.System) (lifeline.Keeper, error) { return nil, errors.ErrUnsupported })
}
