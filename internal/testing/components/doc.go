// Package components contains only tests. Each file checks one concern across all the components
// that it applies to: load shedding, queue and memory limits, workers, streamed replies,
// certificates, the audit for duplicate owners, and the reporting of programming errors.
package components
