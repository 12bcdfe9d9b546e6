// Package pace runs background work in small steps, so that requests don't queue behind it. It is
// for work that grows with the number of actors, such as stopping a million idle entities.
//
// Describe the work as a [Job] of many small units, and pass it to [Pacer.Add]. Each step starts
// some of the units. If a unit finishes asynchronously, acknowledge it with [Pacer.Done].
//
// # Guarantees
//
//   - A [Pacer] runs one step at a time, and pauses after each step. The job with the earliest due
//     time runs first.
//   - A step is no larger than the due time requires, unless there are stragglers.
//   - A step of asynchronous units completes when seven eighths of them have finished. Such steps
//     grow only while a larger step isn't proportionally slower. So a job misses its due time
//     rather than fill the queue of a saturated processor or database.
//   - A step doesn't wait for stragglers, however many there are. Stragglers are units that have
//     run for eight times the median duration of the step's finished units, and of which hardly any
//     finish. Slow units that finish steadily may be in a queue, and don't count as stragglers.
//   - While no acknowledgements arrive, only one small step begins every 5 to 20 s. Late
//     acknowledgements still count, so steps can grow large if the units are slow but don't delay
//     each other.
//   - Each unit of a job is started exactly once.
//   - All timing uses the injected clock. A pacer without jobs has no timer and no goroutine.
package pace

// Design
//
// The Pacer is driven by timers: it starts a step, waits for the acknowledgements, pauses, and
// repeats. Type sizer adapts the step size much like a congestion window, by comparing each step's
// duration with that of a minimal step. Type backlog decides whether a slow step is held up by a
// queue or only by stragglers. Pacer.mu guards all state, and is released around calls of
// Job.Start.
//
// Start reading with pacer.go, then sizer.go.
