// Package line wakes waiting goroutines a few at a time. If a change woke 10,000 followers at once,
// their entity would have to wait behind all of them in Go's run queue.
//
// A goroutine joins a [Line] with a [Ticket], waits for its turn, and leaves as soon as it has done
// the work that the line limits. That work must not block, so it can't include the program's code.
// The line limits expensive work after a turn all the same: the next goroutine can pass its turn on
// only after it has got a processor.
//
// Goroutines wait in groups, such as the followers of one entity. The groups get one time slice
// each in rotation, so that a large group doesn't delay the others. In virtual time, work takes no
// time, so a line delays nobody.
package line
