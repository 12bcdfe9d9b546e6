package component

import "github.com/troupe-go/troupe/actor"

// Service holds what package management can't find out by itself about the settings of a node that
// package troupe or the troupe command has started.
type Service struct {
	// Settings are further values for the node's report of its configuration, by key. A struct is
	// reported as a section. The values must contain no secrets.
	Settings map[string]any
	// TokenSource is the environment variable or flag that supplies the management token. It is
	// empty if the token comes from the configuration or from code.
	TokenSource string
}

// SetService records s for sys. Call it before the management starts.
func SetService(sys *actor.System, s Service) error { return Put(sys, "service", s) }

// ServiceOf returns the value that [SetService] has recorded, or else the zero value.
func ServiceOf(sys *actor.System) Service {
	if all := All[Service](sys); len(all) > 0 {
		return all[0]
	}
	return Service{}
}
