package artifact

// State records whether a user has read an artifact, and whether the artifact is in the user's
// feed. The zero value is the state before the first event.
type State struct {
	Read   bool `msgpack:"read"`
	InFeed bool `msgpack:"inFeed"`
}

// Event is a stored change of one artifact's state for one user: [ArtifactRead], [AddedToFeed] or
// [RemovedFromFeed].
type Event interface{ isEvent() }

// ArtifactRead records that the user has read the artifact.
type ArtifactRead struct{}

// AddedToFeed records that the artifact was added to the user's feed.
type AddedToFeed struct{}

// RemovedFromFeed records that the artifact was removed from the user's feed.
type RemovedFromFeed struct{}

func (ArtifactRead) isEvent()    {}
func (AddedToFeed) isEvent()     {}
func (RemovedFromFeed) isEvent() {}

// Evolve returns the state after an event. It ignores unknown events.
func (s State) Evolve(e Event) State {
	switch e.(type) {
	case ArtifactRead:
		s.Read = true
	case AddedToFeed:
		s.InFeed = true
	case RemovedFromFeed:
		s.InFeed = false
	}
	return s
}
