// Package wiretest tests the wire encoding of messages against golden bytes. Nodes of other
// versions decode these messages, so the encoding that belongs to a wire name must not change.
package wiretest
