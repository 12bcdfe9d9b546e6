package outbox

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
)

// OwnIDs is the prefix of the persistence ids for which [IsOwnID] reports true.
const OwnIDs = idPrefix

// SendersOfStart reverses [StartID].
func SendersOfStart(id string) (senders string, ok bool) {
	senders, _, _ = strings.Cut(strings.TrimPrefix(id, idPrefix), "/")
	return senders, id == StartID(senders)
}

// ParkedIDs returns the prefix of each [ParkedID] of a type of senders.
func ParkedIDs(senders string) string {
	id := ParkedID(senders, Address{})
	return id[:strings.LastIndex(id, "/")+1]
}

// Description is the record of a message as operators see it in the history of an entity.
type Description struct {
	// DurableMessage is the purpose, in words.
	DurableMessage string
	To, Command    string
	// Content is the decoded command; nil if the record has none, or if the program can't decode it.
	Content   any    `json:",omitempty"`
	IfRefused string `json:",omitempty"`
	Reason    string `json:",omitempty"`
}

// Describe returns the description of an event persistence.HandledName, or false if the event isn't a readable message. The scope
// may lack a registry.
func Describe(scope codec.Scope, tags []string, payload []byte) (Description, bool) {
	if !slices.Contains(tags, Tag) {
		return Description{}, false
	}
	m, err := DecodeMessage(payload)
	if err != nil {
		return Description{}, false
	}
	purpose := map[Purpose]string{Sent: "sent", Returned: "refusal, returned", Dead: "refusal, dead letter"}[m.Purpose]
	d := Description{DurableMessage: purpose, To: m.To.String(), Command: m.Command.Name, IfRefused: m.IfRefused.Name, Reason: m.Reason}
	if e, ok := m.Encrypted(); ok {
		d.Command = e.Command
		return d, true
	}
	if scope.Registry == nil || m.Purpose == Dead {
		return d, true
	}
	if content, err := scope.Registry.Decode(scope, m.Command.Name, m.Command.Payload); err == nil {
		d.Content = content
	}
	return d, true
}
