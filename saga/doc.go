// Package saga runs stored workflows of several steps. A saga survives crashes, moves between nodes
// and new releases of the application. If one of its steps fails, it undoes the earlier steps by
// running their compensations.
//
// # Usage
//
// A [Config] lists the steps of one saga type. A [Step] is usually an action with an optional
// compensation; [Sleep], [SleepUntil] and [Await] return steps that wait, and [All] runs calls in
// parallel. The step fields If, Next, Choose and OnTimeout create branches and loops, and a [Limit]
// bounds a step's attempts in the whole cluster. [Start] returns a [Sagas], with which the
// application begins sagas and waits for their results. [Send] delivers a [Signal] to a saga. Tools
// for operators use [Type]. A persistent entity begins and signals sagas with the durable
// messages of an [Outbox].
//
// Each saga is an event-sourced entity. While it is working, it is a remembered entity, so sharding
// restarts it after a crash. When it waits, it leaves memory, and a reminder wakes it. A saga that
// never waits writes nothing to the reminder store.
//
// # Guarantees
//
//   - A saga ends either [Completed], with all steps of its path done in order, or [Compensated],
//     with the compensations run in reverse order. If it can do neither, it is [Parked] for an
//     operator.
//   - The result of a step is stored before the next step begins. After a crash or a move, a saga
//     resumes automatically, and repeats the step that was in progress.
//   - All attempts of an action have the same [Call].Key, which no other action or compensation
//     shares. An id starts only one saga, however often it is used, even after [Type.Delete].
//   - The failed step is compensated too, unless it certainly had no effect: either it never began,
//     or its first attempt returned a [Permanent] error that doesn't wrap a timeout or another
//     outcome in doubt.
//   - If the last step has no compensation and succeeds, the saga completes, even after its
//     deadline or a cancellation. After a crash or a move, that step is repeated even if the
//     deadline has passed meanwhile.
//   - If the last step has no compensation and may have taken effect, the saga is parked instead of
//     being compensated, whatever made it give up. A [Permanent] refusal settles that doubt, also
//     for earlier attempts. Otherwise only [Type.Compensate] starts the compensations.
//   - A saga never reports success without its last step's changes to the state. If they can't be
//     stored, [Sagas.Wait] returns [ErrResultLost], and a final action is parked before it runs.
//   - An attempt that fails while its node is stopping is repeated, and doesn't count towards the
//     limit on attempts, unless the step was refused with [Permanent].
//   - On one node, an attempt always returns before the saga's next attempt or compensation begins.
//   - Requests that are queued for a saga count towards the node's memory limit. A request that the
//     node refuses is retried.
//   - A saga that sleeps, waits or is parked uses no memory.
//   - A saga keeps the list of steps with which it began. If a release lacks a step that a saga
//     needs, or can't read its state, the saga is parked until a compatible release is deployed.
//   - A panic in a step counts as one failed attempt, and doesn't affect other sagas.
//   - A step that crashes two hosts in a row is retried with a growing delay, and the log names it;
//     see CrashLoopDelay in cluster.Config. The step may be harmless, so each of its first two
//     delays takes at most a quarter of the time that is left until [Config].Deadline.
//   - Failures are logged with their cause. If many sagas fail at the same step for the same cause,
//     one line is logged each minute.
//   - An attempt counts towards [Config].MaxConcurrentSteps exactly until its function returns.
//   - An attempt of a step with a [Limit] runs only while its saga holds a permit, and every permit
//     returns, whatever happens to the saga.
//   - A branch of [All] whose result is stored never runs again. The step's compensation begins only
//     after all its branches on that node have returned. If a release lacks a branch that has begun,
//     the saga is parked instead of compensating the step.
//
// A saga is "branching" if any step has a condition or names a successor, or if there is a final
// action. All other sagas are "linear". Branching sagas have these further guarantees:
//
//   - The choice of the next step is stored before that step begins, and is never made again.
//   - Each visit of a step has its own key. Each visit is compensated once, in reverse order. A
//     step whose condition was false isn't compensated.
//   - In a loop, each successful [Send] satisfies one visit of the waiting step, even if values are
//     equal or a request is resent after a crash. Calls of [SendWithKey] with the same key count
//     once.
//   - A step counts as the last one if the saga can end after it: it has a Choose, its Next is
//     [End], or all steps that follow it have an If.
//   - Loops terminate: a saga that would exceed [Config].MaxVisits is compensated with
//     [ErrMaxVisits].
//   - An unknown successor, or a panic in [Step].If or [Step].Choose, parks the saga. The results
//     of all its steps are kept.
//   - [Config].Finally runs after either outcome, and can't change the outcome. The saga ends only
//     when that action has succeeded or was skipped. Only then does [Sagas.Wait] return the
//     outcome, and only then can the saga be deleted.
//   - A saga that began as linear stays linear.
//
// # Duties
//
//   - Make actions and compensations idempotent: pass [Call].Key to the services that they change.
//   - A compensation must succeed even if its action had no effect. It should also make the service
//     refuse that action from then on, because a request that timed out may still arrive.
//   - Give every step a compensation unless it is the last one, or its effect may remain in a saga
//     that has failed. This includes an action that only a sleep or a wait follows.
//   - Use [SendWithKey] if you may retry sending a signal that a loop waits for.
//   - Return from a step when its context is done. Store everything that later steps need in the
//     saga's state.
//   - Call [Start] on every node that has the sagas' role, and keep the nodes' clocks synchronised.
package saga

// Design
//
// A saga may run for longer than the process, the node and even the release that began it. The
// package therefore separates what is stored from the code that is currently deployed. The type
// event is the stored format, and progress is the immutable result of applying a saga's events;
// neither depends on the application's code. The type release holds the steps of the running
// application, and matches them to a saga's stored steps by name.
//
// The actor of a saga is entity. After each message or write, entity.advance works out from the
// progress what is due: storing events, starting an attempt, setting a timer or passivating.
// Recovery ends with the same call, which is how a saga resumes. Application code runs on a
// separate goroutine (see attempt), and its result returns to the entity as a message. Nothing is
// stored when an attempt starts, so after a recovery the current step must be assumed to have had
// an effect.
//
// An idle saga passivates, but only after it has stored a wake-up reminder, if it needs one, and an
// entry in the index of unfinished sagas. So an unfinished saga is always either remembered by
// sharding or recorded in the reminder store; see passivate.go.
//
// A branching saga also has a path, the list of its visits, and an inbox for its signals. Its events
// have a stored form of their own; see mirror.go.
//
// Durable messages use the deduplication of package persistence, so a saga's history may contain
// bookkeeping records between its events, or even before its first event; see durable.go.
//
// A step with a limit exchanges durable messages with the limit's entity; see ticket.go. An attempt
// with parallel branches stores their results while it is still running, and their names before it
// first runs them; see fanout.go.
//
// An entity's state needs no lock. The sagas of one type on a node share the types local, limiter
// and failing, each of which has its own mutex.
//
// Start reading with step.go, then progress.go and entity.go.
