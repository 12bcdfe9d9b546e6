// Package textfile saves a test's text files again in the encodings that editors and shells use,
// so that a test can check that a reader accepts all of them.
//
// The package imports nothing of Troupe, so the tests of any package can use it.
package textfile
