// Package logbuffer provides a buffer for log output, which a test may read while a node writes to
// it.
package logbuffer
