// Package contain turns a panic in user code into an error. Use package callback instead if
// runtime.Goexit must be handled too.
package contain
