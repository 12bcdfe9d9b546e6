// Package ddatatest has conformance tests for custom CRDTs and custom stores of package ddata.
//
//   - A type that passes [Laws] can be shared as a ddata.Custom: its changes reach all nodes, and
//     no change is lost, even if messages are lost, duplicated or reordered.
//   - An implementation of ddata.Store that passes [Store] keeps records intact, replaces only the
//     records that the writer knows, and returns the other records to the writer.
package ddatatest
