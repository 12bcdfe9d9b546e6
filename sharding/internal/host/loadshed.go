package host

import "github.com/troupe-go/troupe/internal/base/loadshed"

// SheddingGate implements lifecycle.Host.
func (r *record) SheddingGate() *loadshed.Gate { return r.home.gate }

// admitsStart reports whether a message may start its entity. Otherwise the message is an ask that has been refused, because
// starts are overloaded. A refusal by the entity itself would come after its recovery.
func (b *buffer) admitsStart(m Message) bool {
	if m.From.IsZero() || !m.isPlain() {
		return true
	}
	return b.gates.AllowsStart(b.gate, m.Msg, m.From, b, m.ID)
}

// RefOf implements admission.Members.
func (b *buffer) RefOf(id string) any { return b.recipient(id) }
