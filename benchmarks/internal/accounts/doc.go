// Package accounts provides the event-sourced entities and events that the journal benchmarks use.
package accounts
