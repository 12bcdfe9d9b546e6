// Package measured compares a measured time, rate or amount of memory with its limit.
//
// Such a figure depends on the machine and its load, so the default tests only log it. With the
// variable TROUPE_TEST_LIMITS, which the section limits of .ci/run sets, a figure beyond its limit fails
// the test. Times in virtual time are exact, and need no such care.
package measured
