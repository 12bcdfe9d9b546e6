// Package reminder provides durable timers for sharded entities. An entity sets a reminder, and
// receives a message at the chosen time. Reminders are stored, so they outlive their entities, the
// nodes and the cluster. A pending reminder has no timer in memory.
//
// # Guarantees
//
//   - A reminder that was set is delivered, at its time or as soon after it as possible, until the
//     entity confirms it. An entity that isn't running is started. The guarantee holds across
//     crashes of entities and nodes.
//   - Delivery is at least once: a duplicate arrives if the confirmation was lost, or the work has
//     moved to another node in the meantime. Both deliveries have the same [Delivery].ID, Due and
//     Missed.
//   - If a persistent entity stores events with an effect that replies [Done] at once, it remembers the
//     occurrence like any command with an id, and confirms a duplicate without calling Decide.
//   - Once the delivery of an occurrence has begun, setting the reminder again doesn't end that
//     delivery. The occurrence is retried until it is confirmed or cancelled, and the new reminder
//     follows.
//   - After an outage of all nodes or of the store, an overdue reminder is delivered once. For a
//     repeating reminder, this delivery stands for all missed occurrences, and the next occurrence
//     comes at its regular time.
//   - A reminder that an entity can't handle is retried with backoff, without delaying other
//     reminders. [Failed] is published for each failure. After three failures in a row, the doctor
//     reports the reminder until it is confirmed or cancelled.
//   - Deliveries of one reminder are sequential, even if the reminder is set again. Two deliveries
//     can overlap only while the work moves to another node.
//   - A row that another transaction has locked delays no other reminder.
//   - A reminder that crashes two hosts in a row is retried with a growing delay, and the
//     log names it; see CrashLoopDelay in cluster.Config.
//
// # Duties
//
//   - Answer each [Delivery] with [Done], after its effects are stored. Also answer deliveries that
//     you no longer need.
//   - Make any other handling idempotent, such as one that answers from a Then function: store the ID of
//     each reminder's last delivery together with the effects, and only confirm a duplicate.
//   - Set a reminder before you store the change that needs it, because a superfluous reminder is
//     harmless and a missing reminder is not. An event-sourced entity can do both atomically; see
//     [Service.Of].
//   - Call [Service.Start] on every node of the role, and keep the nodes' clocks synchronized.
//
// # Limits
//
// Reminders suit delays from seconds to years. The section "Precision" of docs/guides/reminders.md
// states how late they arrive, normally and after a fault. Each reminder costs several writes to
// the store, so use the timers of package actor for a delay that needn't survive its actor.
//
// Times follow the nodes' clocks. A reminder that is cancelled during its delivery may still
// arrive. A delivery counts as begun up to 100 ms before it is due, although the message isn't sent
// early.
//
// An entity that doesn't answer occupies one of the [Config].InFlightMax slots for each of its due
// reminders, until the ask times out. An entity therefore shouldn't have thousands of reminders.
//
// Repetitions have a fixed interval or follow a cron expression; see [Reminder]. For other
// schedules, set the next reminder when a delivery arrives. If [Delivery].Missed would exceed 999,998,
// or 20,000 with Cron, another delivery reports the remainder. Times after the year 2261 are refused.
//
// Entities with a durable state or SkipRecovery can't set reminders in effects. If only the journal
// is restored from a backup, the reminders that effects have set since the backup are dropped, and
// reminders that were delivered or cancelled don't come back.
//
// # Calendars
//
// [Reminder].Cron has these forms:
//
//	0 9 * * MON-FRI               minute, hour, day of the month, month, day of the week; Sunday is 0 or 7
//	@hourly, @daily, @weekly,
//	@monthly, @yearly             at the start of each period
//	0 9 L * *                     on the last day of each month
//	0 9 L-2 * *                   two days before the last day
//	0 9 LW * *                    on the last weekday
//	0 9 15W * *                   on the weekday nearest to the 15th
//	0 9 * * TUE#2                 on the second Tuesday
//	0 9 * * FRI#L                 on the last Friday
//	0 9 13 * FRI                  on each 13th and on each Friday
//	CRON_TZ=Asia/Tokyo 0 9 * * *  the same as setting Zone
//
// Zone defaults to UTC; import time/tzdata if your image lacks the zone rules. Setting the same
// calendar reminder without At is idempotent, so an entity may do so at every start.
//
// When daylight saving skips an hour, a fixed time in that hour ("30 2 * * *") is due at the end of
// the gap. When an hour repeats, a fixed time is due only in the first pass. An hourly expression
// runs in every hour that exists. The next occurrence is stored in advance, so it keeps its UTC
// time if the zone's rules change.
//
// # Tour
//
// [New] creates a [Service] for one entity type, which the entities use to set and cancel
// reminders. [Service.Start] starts the deliveries. The work is spread over a number of workers
// (see sharding.StartDaemon), each for a part of the entities. A worker reads the earliest few
// reminders, delivers the due reminders, and sleeps until the next reminder is due.
//
// Before a worker delivers an occurrence, it marks the record as begun. The mark fixes Missed for all
// attempts, and tells [Service.Set] to move the occurrence to a separate record before Set
// overwrites the reminder.
//
// Workers need no epochs. An outcome is stored only if the reminder still waits for the same
// occurrence. So if two workers believe that they own the same reminders, the worst they can do is
// to deliver a reminder twice, or to retry a failed delivery a little later.
//
// [SQL] stores reminders in PostgreSQL or SQLite, [Memory] for as long as the process lives.
// Package remindertest checks a [Store] of your own.
package reminder

// # Design
//
// Reminders must survive the loss of every node, and there may be too many to keep in memory. The
// store is therefore the only complete schedule. A Service writes a reminder and then notifies the
// responsible worker. Workers also poll, so a lost notification only causes a delay.
//
// Each worker is an actor that performs the I/O for a core.Scheduler, a state machine that decides
// what to read, write and deliver. An occurrence passes through three steps: it is marked as begun
// in the store, it is delivered with an ask, and the outcome is stored. Both writes are conditional
// on the record's revision and due time, so a late write can't overwrite a reminder that was set
// again.
//
// A Store only keeps opaque records. Type table implements the other features on top of it. Data
// for which Record has no field, such as a cron expression, is stored in an envelope at the start
// of the payload. If a reminder is replaced during a delivery, the unconfirmed occurrence is first
// copied to a separate key, and the new reminder waits for it. Each reminder that an effect sets
// has a record of its own, named by a unique token.
//
// A worker's state belongs to its actor. The health report and the cache of parsed calendars are
// shared by a node's workers, and each has its own mutex.
//
// Start reading with service.go, then worker.go and internal/core/scheduler.go.
