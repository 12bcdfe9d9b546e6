// Package components has only tests. Each file checks one concern in all the components that it
// applies to: admission, the limits of queues and of memory, workers, streamed answers,
// certificates, the audit of owners, and the reports of a program's mistakes.
package components
