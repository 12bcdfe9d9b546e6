package account

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Command is a message to an [Account].
type Command interface{ isCommand() }

type (
	// Write stores an [Entry] with the given Key and To. The reply is the entry's number.
	Write struct {
		actor.Returns[uint64]
		Key, To string
		Padding []byte // enlarges the message, and isn't stored
	}
	// Note stores an [Entry] without a reply. It informs an account of another account's Write.
	Note struct{ Key string }
	// Read asks for the account's state.
	Read struct{ actor.Returns[State] }
)

func (Write) isCommand() {}
func (Note) isCommand()  {}
func (Read) isCommand()  {}

// Entry is the only event of an [Account].
type Entry struct {
	// Number counts the account's entries from 1. The journal's sequence numbers can differ,
	// because they also count the records of durable messages.
	Number uint64
	Key    string // identifies the write
	To     string // id of the account that should receive a Note, if any
}

// EntryName is the name under which an [Entry] is stored.
const EntryName = "account.Entry.v1"

// State is the state of an [Account].
type State struct {
	Entries uint64
	Keys    []string // key of each entry, if Account.KeepKeys is set
}

// Register registers the types that an [Account] sends, receives and stores.
func Register(r *codec.Registry) error {
	return codec.RegisterAll(r, codec.Named[Write]("account.Write.v1"), codec.Named[Note]("account.Note.v1"),
		codec.Named[Read]("account.Read.v1"), codec.Named[State]("account.State.v1"), codec.Named[Entry](EntryName))
}

// Effect is the result of [Account.Decide].
type Effect = persistence.Effect[State, Entry]

// Account is an event-sourced behaviour that stores one entry for each write. It doesn't
// deduplicate, so its history shows every repetition. To vary it, embed it and override Decide.
type Account struct {
	persistence.Effects[State, Entry]
	// KeepKeys fills State.Keys, which makes the state grow with each write.
	KeepKeys bool
}

// Decide handles a command.
func (a Account) Decide(s State, command Command) Effect {
	next := s.Entries + 1
	switch c := command.(type) {
	case Write:
		return persistence.Reply(a.Persist(Entry{next, c.Key, c.To}), c, next)
	case Note:
		return a.Persist(Entry{Number: next, Key: c.Key})
	case Read:
		return persistence.Reply(a.None(), c, s)
	}
	return a.Unhandled()
}

// Evolve applies an event.
func (a Account) Evolve(s State, e Entry) State {
	s.Entries++
	if a.KeepKeys {
		s.Keys = append(s.Keys, e.Key)
	}
	return s
}
