// Package component records which components run on an actor system, and what they publish about
// themselves. Components are entity types, singletons, distributed data, leases, projections and
// the like. Through these records, they share facts with each other and with package management,
// without importing each other or exporting an API for the purpose.
//
//   - A system has one [Registry] for each Go type of component, indexed by name. Starting a name a
//     second time returns the existing component. Registries also hold facts about a named
//     component, such as an entity type's journal ([JournalIDOf]) and reminders
//     ([ReminderListerOf]).
//   - Components report their current faults, such as a store that doesn't answer, to the system's
//     [FaultBoard]. Package management/doctor turns its entries into findings.
//   - The system's [Tally] counts the running instances of the components that are balanced across
//     all hosts, such as projections.
//   - [Singletons] finds the instances of the singletons, and [Fenced] counts refused writes.
//   - [AnnounceTypes] tells remoting that the components have registered their message types.
//   - [IsOutsideCluster] tells components that also work without a cluster whether the node is a
//     member.
//   - [ExcludeListeners] lets a test switch off the program's own sockets.
package component

// Design
//
// Each record is an extension of the actor system and is created on first use, so components may
// start in any order. The records share no lock.
//
// Start reading with registry.go, then faults.go.
