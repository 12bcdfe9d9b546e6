package main

import (
	"errors"
	"net/mail"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// User is the stored state of a user.
type User struct {
	Team    string `json:"team"`
	Email   string `json:"email"`             // the address that the user holds
	Pending string `json:"pending,omitempty"` // the address that the user has claimed, until the answer arrives
	Taken   string `json:"taken,omitempty"`   // the address of the latest claim, if that was denied
}

// UserCommand is Update, Granted or Denied.
type UserCommand interface{ actor.Protocol[UserCommand] }

// Update creates or changes a user. The team changes at once, and the address once it is granted.
type Update struct {
	actor.MessageOf[UserCommand]
	actor.Returns[User]
	Team  string `json:"team" required:"true" pattern:"^[a-z]{1,40}$"`
	Email string `json:"email" required:"true" maxLength:"254"`
}

// Granted tells a user that the pending address is theirs.
type Granted struct{ actor.MessageOf[UserCommand] }

// Denied tells a user that somebody else holds the pending address.
type Denied struct{ actor.MessageOf[UserCommand] }

var (
	errEmail   = errors.New("that isn't an e-mail address")
	errPending = errors.New("another change of the address is in progress")
)

// normalize returns the one spelling under which an address is claimed.
func normalize(email string) (string, error) {
	parsed, err := mail.ParseAddress(email)
	if err != nil {
		return "", errEmail
	}
	return strings.ToLower(parsed.Address), nil
}

// Users is the behaviour of one user.
type Users struct {
	persistence.StateEffects[User]
	id        string
	addresses persistence.Outbox[AddressCommand]
}

// Decide changes a user's address in two steps: it claims the new one, and then releases the old.
func (b Users) Decide(u User, command UserCommand) persistence.Effect[User, User] {
	switch c := command.(type) {
	case Update:
		return b.update(u, c)
	case Granted:
		effect := b.Persist(User{Team: u.Team, Email: u.Pending})
		if u.Email != "" {
			effect = effect.Send(b.addresses.To(addressID(u.Email), Release{User: b.id}))
		}
		return effect
	case Denied:
		return b.Persist(User{Team: u.Team, Email: u.Email, Taken: u.Pending})
	}
	return b.Unhandled()
}

func (b Users) update(u User, c Update) persistence.Effect[User, User] {
	email, err := normalize(c.Email)
	u.Team, u.Taken = c.Team, ""
	switch {
	case err != nil:
		return b.Refuse(err)
	case u.Pending != "" && email != u.Pending:
		return b.Refuse(errPending)
	case email == u.Email || email == u.Pending:
		return persistence.Reply(b.Persist(u), c, u)
	}
	u.Pending = email
	claim := b.addresses.To(addressID(email), Claim{User: b.id}).IfRefused(Denied{})
	return persistence.Reply(b.Persist(u).Send(claim), c, u)
}
