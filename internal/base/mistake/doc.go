// Package mistake recognizes common mistakes in a program's actors, and reports each once per type.
//
// Every system has a [Reporter] in its handle:
//
//	reporter := access.System(sys).Mistakes
package mistake

// Read reporter.go, hook.go, request.go.
