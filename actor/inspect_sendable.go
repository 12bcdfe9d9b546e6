package actor

import (
	"reflect"

	"github.com/troupe-go/troupe/internal/actors/mistake"
)

// checkSendable enables the check that messages can be encoded, if Observer.Unsendable is set.
func (s *System) checkSendable() {
	if s.observer == nil || s.observer.Unsendable == nil {
		return
	}
	report := func(typ reflect.Type, err error) {
		s.isolate("Observer.Unsendable", func() { s.observer.Unsendable(typ, err) })
	}
	s.sendable = mistake.NewSendChecker(mistake.SendConfig{Scope: s.Scope(), MessageTypeOf: messageTypeOf, Report: report})
}

func (Ref[M]) messageType() reflect.Type { return reflect.TypeFor[M]() }

func messageTypeOf(value any) reflect.Type {
	if ref, ok := value.(interface{ messageType() reflect.Type }); ok {
		return ref.messageType()
	}
	return nil
}

// checkSent checks that msg, a message to a cluster component, can be encoded, and arranges for the
// reply to sender to be checked too. It implements mistake.SendCheck.
func (s *System) checkSent(component string, msg, sender any) {
	msg = untraced(msg)
	if !s.sendable.Request(component, msg) {
		return
	}
	if from := sender.(PID).p; from != nil {
		_, isAsker := from.t.(*reply)
		s.sendable.ExpectReply(component, msg, from, isAsker)
	}
}

// checkReply checks that the message in env can be encoded, if it is a reply from a cluster
// component such as an entity. It returns the message to deliver.
func (s *System) checkReply(to *process, env envelope) any {
	_, toAsker := to.t.(*reply)
	_, msg := plain(PID{}, env.msg)
	component, isReply := s.sendable.Sending(msg, env.from, to, toAsker)
	failure, _ := untraced(env.msg).(Failure)
	if !isReply || !toAsker || failure.Err == nil {
		return env.msg
	}
	var remote Failure
	encoded, err := failure.AppendWire(s.Scope(), nil)
	if err != nil || remote.DecodeWire(s.Scope(), encoded) != nil {
		return failure
	}
	return Failure{Err: s.sendable.WatchError(component, failure.Err, remote.Err)}
}
