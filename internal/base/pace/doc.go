// Package pace runs background work in small steps, so that requests don't queue behind it. It is for work that grows
// with the number of actors, such as stopping a million idle entities.
//
// # Guarantees
//
//   - A [Pacer] runs one step at a time, and pauses after each step. The job with the earliest due time comes first.
//   - A step is no larger than the due time requires, unless there are stragglers.
//   - A step whose units are acknowledged ends when seven eighths of them have ended. Such steps grow only while a larger
//     step isn't slower in proportion. So the work misses its due time rather than fill the queue of a saturated
//     processor or database.
//   - A step doesn't wait for stragglers, however many there are: units that take eight times as long as the median of
//     the step's ended units, and that hardly end at all. Units that keep ending may form a queue, and are no stragglers.
//   - While acknowledgements don't come, only a small step begins every 5 to 20 s. Late acknowledgements still count, so
//     units that merely wait for long, side by side, get large steps.
//   - Each unit of a job is started exactly once.
//   - Time comes only from the injected clock. A pacer without jobs has no timer and no goroutine.
package pace

// Reading order: sizer, stragglers, pacer.
