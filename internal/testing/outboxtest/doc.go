// Package outboxtest has a small program with durable messages, for the tests of the tools that operators use.
package outboxtest
