package component

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// DeadlineReader reads from a store when an entity has to give up its work, as a saga does at its
// deadline. It returns the zero time if there is no such time. It must neither start the entity
// nor run the application's code.
//
// Sharding calls it before it delays the start of an entity that may have crashed a host.
type DeadlineReader func(ctx context.Context, entity string) (time.Time, error)

// DeadlineReaderOf returns the reader that was registered with [Put] for the entity type named
// kind, or nil if there is none.
func DeadlineReaderOf(sys *actor.System, kind string) DeadlineReader {
	readers, err := RegistryOf[DeadlineReader](sys)
	if err != nil {
		return nil
	}
	read, _ := readers.Get(kind)
	return read
}
