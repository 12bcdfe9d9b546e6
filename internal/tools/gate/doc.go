// Package gate has only tests. They check the script .ci/run, which decides whether a change may land:
// that it reports every failure, and that --full skips a section only if the section has passed for
// the same files and settings.
package gate
