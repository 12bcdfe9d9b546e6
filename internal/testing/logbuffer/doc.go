// Package logbuffer has a log that a test may read while a node writes.
package logbuffer
