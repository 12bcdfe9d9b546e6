// Package accounts has the event-sourced entities and the events with which the benchmarks measure journals.
package accounts
