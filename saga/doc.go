// Package saga runs processes of several steps that outlive crashes, moves and releases, and that
// compensate their steps if one of them fails.
//
// # Guarantees
//
//   - A saga ends [Completed], with all steps of its path done in order, or [Compensated], with the
//     compensations run in reverse order. If it can do neither, it is [Parked] for an operator.
//   - The result of a step is stored before the next step begins. After a crash or a move, a saga
//     resumes without being asked, and repeats the step that was under way.
//   - All attempts of an action have the same [Call].Key, and no other action or compensation has it.
//     An id starts one saga, however often it is used, even after [Type.Delete].
//   - The failed step is compensated too, unless it certainly had no effect: it never began, or its
//     first attempt returned a [Permanent] error that wraps no timeout or other outcome in doubt.
//   - If a last step without a compensation succeeds, the saga completes, even after a deadline or a cancellation.
//     After a crash or a move, such a step is repeated even if the deadline has passed meanwhile.
//   - An attempt that fails while its node stops is repeated without counting, unless the step was refused.
//   - On one node, an attempt has returned before the next attempt or a compensation begins.
//   - Requests that wait for a saga count towards the node's memory limit. A refused request is repeated.
//   - A saga that sleeps, waits or is parked takes no memory.
//   - A saga keeps the list of steps with which it began. If a release lacks a step that a saga
//     needs, or can't read its state, the saga is parked until a release that can continue it runs.
//   - A step that panics has failed one attempt. Other sagas aren't affected.
//   - A step that crashes two hosts in a row is retried with a growing delay, and the
//     log names it; see CrashLoopDelay in cluster.Config.
//   - Failures are logged with their cause. Sagas that fail at one step for one cause share a line each minute.
//   - With [Config].MaxConcurrentSteps, an attempt holds its permit until its function has returned, and no longer.
//
// A saga is branching if a step has a condition or names a successor, or if it has a final action. Other sagas are linear.
//
//   - Each decision is stored before the chosen step begins, and is never made again.
//   - Each visit of a step has its own key, and is compensated once, in the reverse order of the visits.
//     A step whose condition was false isn't compensated.
//   - In a loop, each successful [Send] serves one visit of the wait, even if values are equal or a
//     request is resent after a crash. Calls of [SendWithKey] with the same key count once.
//   - Loops end: instead of exceeding [Config].MaxVisits, a saga is compensated with [ErrMaxVisits].
//   - An unknown successor, or a panic in [Step].If or [Step].Choose, parks the saga with the results of all its steps.
//   - [Config].Finally runs after either outcome, which doesn't change any more. Only when it has succeeded or was skipped
//     does the saga end, so that [Sagas.Wait] returns the outcome and the saga can be deleted.
//   - A saga that began linear stays linear. A node of Troupe 0.5 parks a branching saga, and keeps a cancellation
//     and one value of each signal for the release that continues the saga.
//
// # Duties
//
//   - Make actions and compensations idempotent: pass [Call].Key to whatever they change.
//   - A compensation must succeed if its action had no effect. It should also make the receiver refuse
//     the action from then on, because a request that timed out may still arrive.
//   - Use [SendWithKey] if you may repeat a signal for a loop.
//   - Return when the context ends. Keep in the state all that later steps need.
//   - Call [Start] on every node of the role, and keep the nodes' clocks in step.
//
// # Tour
//
// A [Config] has the [Step] values of one type of sagas. [Sleep], [SleepUntil] and [Await] make steps
// that wait. The fields If, Next, Choose and OnTimeout of a step make branches and loops.
// [Start] returns [Sagas], with which a program begins sagas and waits for their results;
// [Send] sends a [Signal]. Operators use [Type], which [Types] finds.
//
// Each saga is an event-sourced entity. Sharding remembers it while it works, and a reminder wakes it
// after a wait. A saga that doesn't wait writes nothing to the store of reminders.
package saga

// Read step.go, config.go, errors.go, sagas.go, send.go, operate.go, info.go, list.go; then event.go and
// progress.go, which are the stored format and its meaning; path.go, inbox.go, choose.go and mirror.go, which
// add branching sagas to them; state.go, prepare.go, limiter.go, attempt.go, entity.go,
// request.go, rest.go, index.go, local.go, failing.go, log.go, monitor.go, type.go.
