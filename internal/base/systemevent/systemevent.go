package systemevent

import (
	"crypto/sha256"
	"fmt"
	"slices"
)

// The events of remembered entities, which have no registered types.
const (
	// EntitiesStarted lists ids that have started.
	EntitiesStarted = "troupe.sharding.EntitiesStarted.v1"
	// EntitiesStopped lists ids that have stopped.
	EntitiesStopped = "troupe.sharding.EntitiesStopped.v1"
	// EntitiesRunning replaces all earlier events. Only earlier releases write it.
	EntitiesRunning = "troupe.sharding.EntitiesRunning.v1"
)

// The events whose types are registered only on the nodes that run their component.
const (
	// SagaProgress is a change of a saga.
	SagaProgress = "troupe.saga.Event.v1"
	// QueueChange is a change of a durable producer's queue.
	QueueChange = "troupe.delivery.Change.v1"
)

// Tag marks a system event whose name the application's events have too, such as a deletion.
const Tag = "troupe.system"

// Is reports whether the event with a name and tags is a system event.
func Is(name string, tags []string) bool {
	return IsUntyped(name) || name == SagaProgress || name == QueueChange || slices.Contains(tags, Tag)
}

// IsUntyped reports whether name belongs to a system event that no registry can decode.
func IsUntyped(name string) bool {
	return name == EntitiesStarted || name == EntitiesStopped || name == EntitiesRunning
}

// PositionsID returns the persistence id under which the entity with a persistence id stores the positions of records that
// led to no events. The digest bounds the length of the result.
func PositionsID(id string) string {
	sum := sha256.Sum256([]byte(id))
	return fmt.Sprintf("troupe.positions/%x", sum[:16])
}
