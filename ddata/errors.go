package ddata

import "github.com/troupe-go/troupe/ddata/internal/core"

// Errors of reads and writes. Test for them with errors.Is.
var (
	// ErrNotEnough means that too few nodes had answered when the deadline passed, or when this
	// node left the cluster or stopped, or that it hasn't joined yet. A write has nevertheless
	// changed this node's data, and will be replicated.
	ErrNotEnough = core.ErrNotEnough
	// ErrTooFewNodes means that the cluster has fewer nodes than the [Level] requires. A write has
	// nevertheless changed this node's data, and will be replicated.
	ErrTooFewNodes = core.ErrTooFewNodes
	// ErrNotStored means that the store had not confirmed the change of a durable key by the
	// deadline. A write has nevertheless changed this node's data. It will be replicated, and is
	// stored as soon as the store works again.
	ErrNotStored = core.ErrNotStored
	// ErrDeleted means that the key was deleted. It can't be used again for [Config.DeletedFor].
	ErrDeleted = core.ErrDeleted
)
