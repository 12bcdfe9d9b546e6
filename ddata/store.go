package ddata

import (
	"context"

	"github.com/troupe-go/troupe/ddata/internal/core"
)

// The types that a [Store] reads and writes.
type (
	// Record is the stored form of a key. It consists of the Key, a Revision, and a Value that the
	// store treats as opaque bytes.
	Record = core.Record
	// Replacement is a conditional write of a stored key. It holds the new [Record], and in Was the
	// revision that the existing record must have.
	Replacement = core.Replacement
)

// Store is persistent storage for durable keys; see [Config.Durable]. Nodes may share a store, or
// each node may have its own. The parameter data is the [Config.Name], which serves as a namespace
// for the keys.
//
// Besides the durable keys, a store holds lists of former nodes, whose keys begin with a zero byte.
// A node calls Load when it starts, and again before it deletes lists that are no longer used.
// The namespace "troupe.owners" records which cluster and which nodes use the keys of each name.
//
// The methods block until they have finished or ctx is done, and must be safe for concurrent use.
// Every implementation must pass the conformance tests of package ddatatest.
type Store interface {
	// Load returns all records, in any order. The result must reflect every Save that has finished,
	// so don't read it from a cache or from a replica that lags behind.
	Load(ctx context.Context, data string) ([]Record, error)
	// Save applies changes in one atomic transaction, and returns when they are durable. Each
	// change is a compare-and-swap: it applies only if the key's record has the revision Was, or if
	// there is no record and Was is 0. A change whose new Revision is 0 deletes the record.
	//
	// A change whose condition fails is skipped, and isn't an error. For each skipped change,
	// others contains the key's current record, with Revision 0 if there is none.
	Save(ctx context.Context, data string, changes []Replacement) (others []Record, err error)
}

// ownersData is the namespace in a [Store] that holds an [owner] under each Config.Name, and the
// records of type [storeUsers]. They are kept apart from the keys, because a node fails at a
// record among those that it can't decode.
const ownersData = "troupe.owners"
