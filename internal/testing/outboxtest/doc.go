// Package outboxtest provides a small application that sends durable messages, as a fixture for the
// tests of the operator tools.
package outboxtest
