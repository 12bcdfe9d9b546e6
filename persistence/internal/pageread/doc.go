// Package pageread reads one page of a journal, for the readers that poll it: projections,
// persistence.Follow and the followers of entities.
//
// [Read] attaches a [scan.Scan] to the call, and compares the events that arrive with the store's
// report. The journal may be a wrapper that drops, adds or renumbers events, and a reader that
// relied on the report would then skip or repeat events. Package paging is the store's side of the
// same call.
//
// A reader that handles events in batches passes the read to a [Collector]. That enforces the limits
// which the journal ignores, and returns the reliable part of the report.
package pageread
