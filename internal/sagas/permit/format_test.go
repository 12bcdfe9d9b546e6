package permit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
)

// Commit 565dbcec first stored suspended tickets and unused permits.
func TestTheStoredFormatOfSuspendedAndUnusedTickets(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	decode := func(name, payload string) any {
		value, err := reg.Decode(codec.Scope{}, name, []byte(payload))
		require.NoError(t, err)
		return value
	}
	const since = "\x80\x80\xa0\xbb\xd2\x9d\xf1\xfa1"
	q := decode("troupe.limit.Queue.v1", "\x01\x00\x01\x80\xe0\xba\x84\xbf\x03\x00\x02"+
		"\bsaga-job\x02a2\x02\x00\x00"+since+"\x01a\bsaga-job\x02a1\x02\x03\x00"+since+"\x01a\x01\x01a").(*Queue)
	require.Equal(t, Rules{Total: 1, Starts: 1, Period: time.Minute}, q.rules)

	const ticket = "\xa2at\xd6\xffkI\xd2\x00\xa6ticket\x83\xa4type\xa8saga-job\xa2id"
	for _, step := range []struct {
		event string
		due   []Ticket
	}{
		{"\x83\xa4kind\xa9suspended" + ticket + "\xa2a2\xa6number\x02", nil},
		{"\x83\xa4kind\xa8restored" + ticket + "\xa0\xa6number\x00", []Ticket{ticketOf("a1")}},
		{"\x83\xa4kind\xa7granted" + ticket + "\xa2a1\xa6number\x02", nil},
		{"\x84\xa4kind\xa8released" + ticket + "\xa2a1\xa6number\x02\xa6unused\xc3", []Ticket{ticketOf("a2")}},
	} {
		e := decode("troupe.limit.Event.v1", step.event).(Event)
		q.apply(e)
		require.Equal(t, step.due, q.due(e.At), "after %s", e.Kind)
	}
}
