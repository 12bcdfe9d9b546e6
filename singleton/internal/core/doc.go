// Package core is the protocol of a singleton's manager and proxy, as a value. It decides on which
// node the instance runs, when it is handed over, and where messages go. [Core] has the argument
// why no two instances run at once. Package singleton carries out the effects.
package core

// Reading order: phase.go (the table of phases), wire.go (the messages between managers), core.go,
// rank.go (how a host that can't run the instance yields), move.go (how an instance moves to a chosen host).
