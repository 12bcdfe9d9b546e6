// Package contain turns a panic of user code into an error. Package callback also isolates runtime.Goexit.
package contain
