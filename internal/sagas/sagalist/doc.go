// Package sagalist lets a list of sagas pass over the deleted ones without reading them. Package
// saga makes the request with [SkipDeleted], and the stores look for it with [SkipsDeleted]. A store
// that needs an index for this is a [SagaIndexer].
package sagalist
