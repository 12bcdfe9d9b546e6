package outbox

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
)

// OwnIDs is the prefix of the persistence ids under which couriers store their own data; see
// [IsOwnID].
const OwnIDs = idPrefix

// SendersOfStart returns the entity type whose [StartID] is id. ok is false if id isn't such an id.
func SendersOfStart(id string) (senders string, ok bool) {
	senders, _, _ = strings.Cut(strings.TrimPrefix(id, idPrefix), "/")
	return senders, id == StartID(senders)
}

// ParkedIDs returns the common prefix of the persistence ids that hold the parked messages of the
// entity type senders; see [ParkedID].
func ParkedIDs(senders string) string {
	id := ParkedID(senders, Address{})
	return id[:strings.LastIndex(id, "/")+1]
}

// Description is the readable form in which operators see a stored durable message in an entity's
// history.
type Description struct {
	// DurableMessage is the message's [Purpose] as text, such as "sent".
	DurableMessage string
	To, Command    string
	// Content is the decoded command; nil if the record has none, or if the program can't decode it.
	Content   any    `json:",omitempty"`
	IfRefused string `json:",omitempty"`
	Reason    string `json:",omitempty"`
}

// Describe returns the readable form of the durable message in an event named
// journals.HandledName. It returns false if the event holds no decodable message. If scope has
// no registry, the command's content is omitted.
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
