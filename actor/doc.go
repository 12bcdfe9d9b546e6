// Package actor implements the actor model within one process: typed refs, mailboxes, supervision,
// timers and request-response. Remoting and clustering build on this package.
//
// Most programs need ten names:
//
//   - [NewSystem] creates the system in which actors run.
//   - [Receiver] is an actor: a value with a Receive method.
//   - [SpawnTyped] starts an actor.
//   - [Ref] is the address of an actor, and its Tell sends a message.
//   - [Context] is what a handler uses to spawn children, watch actors, set timers and stash messages.
//   - [MessageOf], embedded in a message, names the message's protocol.
//   - [Returns], embedded in a request, names the type of the reply.
//   - [Call] sends a request and waits for the reply. That is an ask.
//   - [CallThen] asks from an actor, without blocking the actor.
//   - [Reply] answers a request.
//
// # Guarantees
//
//   - An actor handles one message at a time. Each turn sees what the actor's earlier turns
//     wrote.
//   - Messages from one sender to one receiver keep their order and are delivered at most once. No
//     message is lost silently: a message is handled, still queued, or counted as a dead letter
//     with a reason. docs/concepts/delivery.md lists the exceptions to the order, such as a [Mailbox]
//     with priorities.
//   - With [ShedAsks], an ask that hasn't expired is refused only under a lasting overload, and only
//     before its handler has had the request.
//   - A panic, an error given to [Context.Fail] and even runtime.Goexit in a handler go to
//     the actor's supervisor. The process keeps running.
//   - PreStart runs before the first message. PostStop runs after the last message and after the
//     children have stopped. A restart keeps the ref, the mailbox and the watches, except the
//     watches on the children, which the restart stops.
//   - A watcher gets exactly one [Terminated] for each actor incarnation that it watches, after all
//     messages that the actor had sent to the watcher.
//   - No limit of a mailbox or of the system drops the runtime's own messages, such as timers, results of
//     [Go] and the messages of Troupe's protocols. Under a memory limit or Config.MailboxBytes, a flood of one actor
//     leaves room for the others. By default, no message is refused for its size while a third of the memory is free.
//   - An ask fails before its deadline if its handler fails and no other actor may answer, or if the node
//     that has the request is gone; see [Ask] and [Context.Forward].
//   - A [Responder] answers only the sender of its request.
//   - Receive may block. Blocking delays only the actor itself.
//   - The package gets goroutines, time and random numbers only from the [Executor], the
//     [Clock] and the seed in its [Config].
//
// # Duties
//
//   - Don't change a message after sending it.
//   - Use a [Context] only during its actor's turn. To wait for something asynchronously, use [Go] or [GoWith].
//     To answer in a later turn or from another goroutine, use [ReplyLater].
//   - Stop each system that you create, with [System.Stop].
//
// # Tour
//
// [System.Spawn] starts an actor that takes any message, and [Ask] takes a request without [MessageOf].
// [Context.Become] changes an actor's behaviour, and [Supervise] decides about its failures. [Subscribe]
// subscribes to events such as [DeadLetter]. [System.OnStop] adds a task to the shutdown.
//
// Beyond that, [Context.Schedule] sets timers, [System.Select] finds actors by path, [Adapt]
// converts messages of other protocols, and [Intercept] sees messages before their actor
// does. [Dedicated] and [Pinned] are for actors that block. [System.Tree] and [Inspect] show
// what actors are doing.
//
// Other packages provide state machines (actor/fsm), circuit breakers and retries
// (actor/breaker), service keys (actor/receptionist), and topics (pubsub).
//
// # Names for Troupe's own use
//
// Some names are exported only because Troupe's other packages need them: [Port], [Link] and
// [System.Attach] for remoting; [VirtualRef], [System.Internal] and [System.RefEnded] for
// sharding, singletons and clients; [Observer], [Activity] with its kinds and
// [System.TempNames] for the test kits. They keep working like every other exported name, but
// get no new features.
package actor

// Reading order: errors, panics, path, location, validate, supervise (these need none of the
// others); actor, ref, ref_*, options, context, context_* (what users see); cell, cell_* (an
// actor's life and its turns), mailbox, mailbox_* (its queue), watch, watch_*, intercept, adapter (how
// actors relate), ask, ask_*, wait, work, work_handle, timer, timer_* (what an actor waits for), selection,
// trace, metadata, tracer, system, system_*, events, deadletter, deadletter_*, log, log_*, inspect_*, sched_*,
// clock, clock_*, memory (what runs actors), remote_*, wire_*, epoch (other nodes).
