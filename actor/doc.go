// Package actor implements the actor model within one process: typed refs, mailboxes, supervision,
// timers and request-response. Remoting and clustering build on this package.
//
// Most programs need eleven names:
//
//   - [NewSystem] creates the system in which actors run.
//   - [Receiver] is an actor: a value with a Receive method.
//   - [SpawnTyped] starts an actor.
//   - [Ref] is the address of an actor, and its Tell method sends a message from outside a handler.
//   - [Tell] sends a message from inside a handler, and names the running actor as the sender.
//   - [Context] lets a handler spawn children, watch actors, set timers and stash messages.
//   - [MessageOf], embedded in a message, declares the message's protocol.
//   - [Returns], embedded in a request, declares the type of the reply.
//   - [Call] sends a request and waits for the reply. This is called an ask.
//   - [CallThen] asks from an actor, without blocking the actor.
//   - [Reply] answers a request.
//
// # Guarantees
//
//   - An actor handles one message at a time. Each turn sees what the actor's earlier turns wrote.
//   - Messages from one sender to one receiver keep their order and are delivered at most once. No
//     message is lost silently: a message is handled, still queued, or counted as a dead letter
//     with a reason. docs/concepts/delivery.md lists the exceptions to the order, such as a
//     [Mailbox] with priorities.
//   - With [ShedAsks], an ask that hasn't expired is refused only during a sustained overload, and
//     only before its handler has received the request.
//   - A panic, an error passed to [Context.Fail] and even runtime.Goexit in a handler are reported
//     to the actor's supervisor. The process keeps running.
//   - PreStart runs before the first message. PostStop runs after the last message and after the
//     children have stopped. A restart keeps the ref, the mailbox and the watches, except the
//     watches on the children, which the restart stops.
//   - A watcher receives exactly one [Terminated] for each actor that it watches, after all
//     messages that the actor had sent to the watcher.
//   - No limit of a mailbox or of the system drops the runtime's own messages, such as timer ticks,
//     results of [Go] and the messages of Troupe's protocols. Under a memory limit or
//     Config.MailboxBytes, one flooded actor can't use up the capacity that the others need. By
//     default, no message is refused for its size while a third of the memory is free, unless the
//     memory limit is below 192 MiB.
//   - An ask fails before its deadline if its handler fails and no other actor may answer, or if
//     the node that has the request is gone; see [Ask] and [Context.Forward].
//   - A [Responder] answers only the sender of its request.
//   - Receive may block. Blocking delays only the actor itself.
//   - The package obtains goroutines, time and random numbers only from the [Executor], the [Clock]
//     and the seed in its [Config].
//
// # Duties
//
//   - Don't change a message after sending it.
//   - Use a [Context] only during its actor's turn. To wait for something asynchronously, use [Go]
//     or [GoWith]. To answer in a later turn or from another goroutine, use [ReplyLater].
//   - Stop each system that you create, with [System.Stop].
//
// # Tour
//
// [System.Spawn] starts an actor that accepts any message, and [Ask] sends a request that doesn't
// embed [MessageOf]. [Context.Become] changes an actor's behaviour, and [Supervise] specifies what
// happens when it fails. [Subscribe] subscribes to events such as [DeadLetter]. [System.OnStop]
// adds a task to the shutdown.
//
// Beyond that, [Context.Schedule] sets timers, [System.Select] finds actors by path, [Adapt]
// converts messages of other protocols, and [Intercept] sees messages before their actor does.
// [Dedicated] and [Pinned] are for actors that block. [System.Tree] and [Inspect] show what actors
// are doing.
//
// Other packages provide state machines (actor/fsm), circuit breakers and retries (actor/breaker),
// service keys (actor/receptionist), and topics (pubsub).
package actor

// # Design
//
// A process may have millions of actors, most of them idle, and their handlers may block or panic.
// An actor therefore has no goroutine of its own. It is a small struct, the cell, which an executor
// runs whenever it has messages. State that few actors need is allocated on first use, in extras
// and rareExtras.
//
// A Ref points to a process, whose target determines what sending does. The main targets are cell
// (a local actor), reply (a local ask), remoteTarget (an actor or ask on another node) and
// virtualTarget (an entity, a router or another Handler).
//
// A cell has two queues. The mailbox holds messages. The signal queue holds commands of the
// runtime, such as stop, watch and restart, and the callbacks of Go and AskThen. A turn (cell.Run)
// handles signals before messages. Timer ticks and Terminated pass through the mailbox, so that
// they stay in order with other messages. When a handler fails, the cell suspends itself and
// signals its parent, whose turn applies the Supervise option.
//
// Entities, singletons and their descendants are also suspended while the cluster may have replaced
// them, after a pause of the process; see cell_pause.go.
//
// The default executor (type workers) is a work-stealing pool with one run queue per processor. A
// receiver usually runs next on its sender's worker. If a handler blocks, the workerMonitor hands
// the worker's queue to a spare worker.
//
// An ask sends its request with a reply as the sender. Each node that the request reaches keeps an
// askRecord of where the request is and whether a handler has received it. The record determines
// whether a failure may fail the ask early, and whether the asker's error may claim "not done".
//
// Troupe's other packages reach the unexported parts of the runtime through internal/actors/access.
// system_handle.go and context_handle.go have the types that serve them.
//
// # Concurrency
//
// Most fields of a cell need no lock, because only its turn accesses them. Other goroutines reach a
// cell through the atomic word mailbox.state, the lock-free signal stack, buffer.mu for the queued
// messages, and family.mu for the children. If both buffer.mu and priorityQueue.mu are needed,
// buffer.mu is locked first. A message's priority and size are computed before either is locked,
// because those functions may be user code. The tables that every ask uses (askLimits and temps)
// are striped, with one lock per stripe.
//
// # Invariants
//
//   - Only the goroutine that sets the mailbox's due flag, or the turn that leaves it set,
//     schedules the cell. This keeps an actor's turns from overlapping.
//   - A target that can't accept a message records the dead letter itself, so callers may ignore
//     the error from deliver.
//   - An ask completes exactly once. The answer, the timeout and a cancellation compete for
//     Latch.won.
//   - A continuation runs only in the incarnation that scheduled it.
//   - Handlers and hooks may call runtime.Goexit, so the steps that must follow them are deferred;
//     see cell.protect and cell.endTurn.
//
// Start reading with cell.go, then cell_turn.go and mailbox.go.
