package ddata

import "github.com/troupe-go/troupe/ddata/internal/core"

// Errors of reads and writes. Test for them with errors.Is.
var (
	// ErrNotEnough: too few nodes had answered at the deadline, or when this node ended.
	// A write has still changed
	// this node's data, and will spread.
	ErrNotEnough = core.ErrNotEnough
	// ErrTooFewNodes: the cluster has fewer nodes than the [Level] requires. A write has
	// still changed this node's data, and will spread.
	ErrTooFewNodes = core.ErrTooFewNodes
	// ErrNotStored: the key is durable, and the store had not confirmed the change at the
	// deadline. A write has still changed this node's data, will spread, and is stored as soon
	// as the store works.
	ErrNotStored = core.ErrNotStored
	// ErrDeleted: the key was deleted, and can't be used again for [Config.DeletedFor].
	ErrDeleted = core.ErrDeleted
)
