// Package crashloop keeps one item of work from crashing one host after another.
//
// Several components repeat work after a crash and must never give up: durable messages, feeds,
// reminders, sagas, projections, remembered entities and reliable delivery. If an item ends the
// process that handles it, for example by exhausting the memory, each successor would die too.
//
// # Design
//
// A dead process can't say what it was doing, so it has to say that in advance. That costs a round
// trip, so a node does it only while it is on alert: while a member is silent, and for a minute
// after a member has crashed. Before the node begins work that it may have taken over, it announces
// the attempt to the other members of its zone. If the node crashes before it has reported the end
// of the attempt, those members blame the item, and delay its next attempt. The delay doubles with
// each further crash. An attempt can also crash another member, by asking an actor there; the node
// then blames its own attempt, because a member has failed while that ask had no answer.
//
// # Guarantees
//
//   - A single crash in a healthy cluster delays no item, because nothing was announced before it.
//   - An item is only ever delayed. It is never dropped, and the log names it.
//   - An item with a deadline loses at most a quarter of its remaining time to each of its first
//     two delays.
//   - An announcement holds up its attempt for at most half a second. A member that is silent or
//     slow is not waited for again until it has caught up.
//   - In a healthy cluster, nothing is sent, and a component pays for one atomic load.
//
// All items that were in progress at a crash are blamed, including harmless ones. They get different
// delays, and a blamed batch is repeated in small parts, so the next crash narrows down the cause.
// Nothing is stored: if all members stop, the delays are forgotten.
//
// # Where the protection is weaker
//
//   - A remembered entity can be blamed for a crash from its start until it is first idle, for at
//     most 30 s. A timer may crash the host after the entity has been idle. If that timer fires
//     within 5 s of the entity's start, the entity's restart is delayed from the third crash on. If
//     it fires later, the restart isn't delayed.
//   - After a single crash, a consumer of reliable delivery or a feed's decoder spends at most
//     about 200 ms on announcing its work to other members, so that a normal recovery stays fast.
//     On a slow network, a harmful message far back in a backlog can therefore crash a third host
//     before it is delayed.
//   - An attempt begins once two members have its announcement. If the crash loses the copy for the
//     member that takes the work over, and that happens before the crashed member is downed, the item
//     crashes that member too.
//   - With a short Deadline, a harmful saga step can crash four hosts in quick succession.
//   - A node announces at most 16,384 work items in progress to the other members at a time, and
//     remembers at most 16,384 items that are blamed for crashes.
//
// A saga can still miss its Deadline because of a delay if its remaining steps need more than three
// quarters of the time that is left. It can also miss it if a host crashes just while delivering
// the saga's reminder, or a durable message to the saga, because those items get the normal delay.
package crashloop

// Components describe their work as an Item or a Batch, and ask the node's Guard before each
// attempt; a Gate does that for a stream of items. The Guard keeps its decisions in a ledger, which
// has no clock or lock of its own. The cluster reports membership changes to the Guard directly,
// and the reporter actor exchanges announcements with the other members. Guard.mu protects all
// shared state. The Guard never blocks while it holds that lock, so components may call it with
// their own locks held. A node has at most one open attempt for each source of items.
//
// Start reading with item.go, then guard.go and ledger.go.
