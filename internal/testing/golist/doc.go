// Package golist loads packages for the tests that examine source code. They type-check Troupe's own
// packages from source, which takes a small part of the time that compiling them takes, and read
// other packages from the compiler's export data.
package golist
