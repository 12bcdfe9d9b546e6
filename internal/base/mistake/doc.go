// Package mistake recognizes common mistakes in a program's actors, and reports each once per type.
//
// Every system has a [Reporter] as an extension:
//
//	reporter, _ := actor.Extension(sys, mistake.None)
package mistake

// Read reporter.go, hook.go, request.go.
