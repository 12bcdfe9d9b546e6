// Package budget divides the time that a stopping process has among the stages of its shutdown. Package actor drives the
// stages, and package transit waits within them. A [Budget] reads no clock.
//
// # Guarantees
//
//   - No stage uses the time that is reserved for later stages.
//   - Without a stated time, no timeout is shortened.
//   - A caller's deadline shortens no timeout and ends no wait for messages in transit.
package budget
