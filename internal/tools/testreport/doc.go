// Command testreport summarizes the output of go test -json, which it reads from standard input.
//
// It prints one line for each package and the output of whatever has failed. Every ten seconds, it prints how many packages
// are done and which are running; the flag -packages gives it the total.
//
// It ends with the numbers of passed, failed and
// skipped tests, and with the commands that install the programs for want of which tests were skipped. Subtests count as tests.
//
// The exit code is 1 if a test or a build has failed, if no test has passed, or if the input has a line that begins with FAIL.
// A pipeline hides the exit code of go test, so the caller adds such a line when go test fails.
package main
