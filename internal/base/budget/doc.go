// Package budget implements the stop budget: it divides the total time for a graceful shutdown
// among the shutdown's stages. Package actor runs the stages, and package transit uses the budget
// to limit its waits for messages in transit. A [Budget] reads no clock; callers pass the current
// time.
//
// # Guarantees
//
//   - No stage uses the time that is reserved for later stages.
//   - If no total time is configured, no timeout is shortened.
//   - The deadline of a caller that waits for the shutdown neither shortens a timeout nor
//     interrupts a wait for messages in transit.
package budget
