// Package ddatatest provides conformance tests for custom CRDTs and custom stores of package ddata.
//
//   - A type that passes [Laws] can be replicated as a ddata.Custom: its changes reach all nodes,
//     and no change is lost, even if messages are lost, duplicated or reordered.
//   - An implementation of ddata.Store that passes [Store] keeps records intact, replaces a record
//     only if the writer supplies its current revision, and otherwise returns the current record to
//     the writer.
package ddatatest
