package host

// RefOf implements admission.Members.
func (b *buffer) RefOf(id string) any { return b.recipient(id) }
