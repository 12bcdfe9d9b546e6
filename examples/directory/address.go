package main

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Address is the stored state of an e-mail address.
type Address struct {
	Holder string `json:"holder"` // id of the user; empty if the address is free
}

// addressID returns the id of the entity for a normalized address. An address may be too long for an
// id, and ids appear in logs and outlive a deletion, so the id is a hash.
func addressID(email string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(email))) }

// AddressCommand is Claim or Release.
type AddressCommand interface{ actor.Protocol[AddressCommand] }

// Claim reserves an address for a user, who receives Granted unless the claim is refused.
type Claim struct {
	actor.MessageOf[AddressCommand]
	User string
}

// Release frees an address that the user holds.
type Release struct {
	actor.MessageOf[AddressCommand]
	User string
}

var errTaken = errors.New("the address is taken")

// Addresses is the behaviour of every address.
type Addresses struct {
	persistence.StateEffects[Address]
	users persistence.Outbox[UserCommand]
}

// Decide gives the address to one user at a time.
func (b Addresses) Decide(a Address, command AddressCommand) persistence.Effect[Address, Address] {
	switch c := command.(type) {
	case Claim:
		if a.Holder != "" && a.Holder != c.User {
			return b.Refuse(errTaken)
		}
		return b.Persist(Address{Holder: c.User}).Send(b.users.To(c.User, Granted{}))
	case Release:
		if a.Holder != c.User {
			return b.None()
		}
		return b.Persist(Address{})
	}
	return b.Unhandled()
}
