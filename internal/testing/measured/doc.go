// Package measured compares a measured time, rate or amount of memory with a limit.
//
// Measurements depend on the machine and its load, so by default an exceeded limit is only logged.
// It fails the test if the environment variable TROUPE_TEST_LIMITS is set, as it is in the "limits"
// section of .ci/run. Durations in virtual time are exact, so tests can assert them directly.
package measured
