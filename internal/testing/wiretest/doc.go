// Package wiretest tests how messages look on the wire. Nodes of other versions read the same
// bytes, so they must not change under the same name.
package wiretest
