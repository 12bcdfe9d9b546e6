package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

func TestABacklogTransferRetriesUntilConfirmedReturnedOrAbandoned(t *testing.T) {
	type step struct {
		in   TransferInput
		want TransferEffect
	}
	b, c := membership.Node{Addr: "b:1", UID: 2}, membership.Node{Addr: "c:1", UID: 3}
	probe := step{Outlook{Next: b}, RequestConfirmation{1, 5, true}}
	send := step{Answered{1, Incomplete, 0}, SendBacklog{2, true}}
	sent := step{BacklogSent{2}, RequestConfirmation{3, 5, false}}
	resend := step{Answered{3, Incomplete, 4}, SendBacklog{4, true}}
	resent := step{BacklogSent{4}, RequestConfirmation{5, 5, false}}
	next := step{Outlook{Next: c}, RequestConfirmation{5, 5, true}}
	for name, steps := range map[string][]step{
		"confirmed":      {probe, send, sent, {Answered{3, Accepted, 5}, Confirmed{}}, {Outlook{}, nil}},
		"a lost message": {probe, send, sent, resend, resent, {Answered{5, Accepted, 5}, Confirmed{}}},
		"a message that never arrives": {probe, send, sent, resend, resent,
			{Answered{5, Incomplete, 4}, RequestConfirmation{6, 4, false}}, {Answered{6, Accepted, 4}, Confirmed{1}}},
		"an uncounted and late answer": {probe, {Answered{1, Uncounted, 0}, SendBacklog{2, false}}, sent,
			{Answered{1, Uncounted, 0}, nil}, {Answered{3, Uncounted, 0}, Confirmed{}}},
		"the successor dies":   {probe, send, sent, {Outlook{Next: c, Gone: true}, Recall{}}, next},
		"it declines":          {probe, send, sent, {Answered{3, Declined, 5}, Recall{true}}, next},
		"it may have accepted": {probe, send, sent, {Outlook{Next: c}, sent.want}},
		"it leaves early":      {probe, {Outlook{Next: c}, RequestConfirmation{2, 5, true}}},
		"it is silent":         {probe, probe, probe, {Outlook{Next: b, Unread: true}, nil}, {Outlook{Next: b}, Abandoned{}}},
		"the link is slow":     {probe, probe, {Progressed{}, nil}, probe, probe},
		"an older host":        {{Outlook{Next: b, Wait: true}, nil}, probe},
		"no successor":         {probe, {Outlook{}, Returned{}}},
	} {
		transfer := Transfer{Count: 5, Retry: time.Second, Timeout: 4 * time.Second}
		for i, s := range steps {
			require.Equal(t, s.want, transfer.Step(time.Unix(int64(i), 0), s.in), "%s, step %d", name, i)
		}
	}
}

func TestAHostPassesOnAnAcceptedBacklogBeforeItPromises(t *testing.T) {
	var members []membership.Member
	for i, addr := range []string{"a:1", "b:1", "c:1"} {
		members = append(members, membership.Member{Node: membership.Node{Addr: addr, UID: 1}, Status: membership.Up, UpNumber: uint64(i + 1)})
	}
	members[0].Status = membership.Exiting
	now, a, c := time.Unix(1, 0), members[0].Node, members[2].Node
	b := New(Settings{Self: members[1].Node, Retry: time.Second})
	b.Members(now, 1, members)
	b.KeepBacklog()
	b.Leave(now)
	promise := Send{c, HandOverDone{From: b.Self, UpTo: 3}}
	require.NotContains(t, b.Take(), promise)
	require.Equal(t, Outlook{Next: c, Wait: true}, b.Outlook(now, c), "a may still send the same messages to c")
	b.Tick(now.Add(time.Second))
	require.Contains(t, b.Take(), Send{a, HandOverToMe{From: b.Self}})
	b.Message(now, HandOverDone{From: a})
	require.Equal(t, Outlook{Next: c}, b.Outlook(now, c))
	b.Stopped(now)
	require.Contains(t, b.Take(), promise)
}

func TestTimeInWhichTheProcessDidNotRunDoesNotEndATransfer(t *testing.T) {
	began, outlook := time.Unix(1, 0), Outlook{Next: membership.Node{Addr: "b:1", UID: 2}, Unread: true}
	transfer := Transfer{Retry: time.Second, Timeout: 4 * time.Second}
	transfer.Step(began, outlook)
	transfer.Step(began.Add(time.Minute), Suspended{For: 59 * time.Second})
	require.Nil(t, transfer.Step(began.Add(62*time.Second), outlook))
	require.Equal(t, Abandoned{}, transfer.Step(began.Add(63*time.Second), outlook))
}
