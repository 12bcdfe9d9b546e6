package host

import "github.com/troupe-go/troupe/internal/local/relay"

// deliverBatch passes the first record of a batch to an entity. The entity's inlet sends the other
// records. The caller holds the route's lock.
func (s *entitySet) deliverBatch(m Message, at **record) error {
	batch, _ := relay.BatchOf(m.Msg)
	var inlet *relay.Inlet
	if r := *at; r != nil && r.rare != nil {
		inlet = r.rare.inlet
	}
	if inlet == nil {
		inlet = s.newInlet(m.ID)
	}
	if s.guard.Active() {
		var ok bool
		if batch, ok = inlet.Screen(s.guard, batch, m.From, s.tookOver); !ok {
			return nil
		}
	}
	step := inlet.Accept(batch, m.From)
	if step == nil {
		return nil
	}
	m.Msg, m.From, m.MayBlock = step.Message(), step.PID(), false
	err := s.deliver(m, at)
	if err != nil {
		step.Fail(err)
	}
	if r := *at; r != nil {
		r.rareFields().inlet = inlet
	}
	return err
}
