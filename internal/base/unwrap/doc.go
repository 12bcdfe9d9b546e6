// Package unwrap finds the journal behind the circuit breakers of persistence.WithBreaker.
package unwrap
