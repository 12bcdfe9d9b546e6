package core_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/delivery/internal/core"
)

func joinWith(p *core.Producer[int], peer int, window uint64) {
	p.Join(peer, core.Join{Attempt: 1, Type: "job", Window: window})
}

// sentTo returns the IDs of the messages in out that are for peer.
func sentTo(out core.Output[int], peer int) (all []uint64) {
	for _, s := range out.Sends {
		if _, ok := s.Msg.(core.Items); ok && s.To == peer {
			all = append(all, ids(s.Msg)...)
		}
	}
	return all
}

func TestTheDelayOfAFailingMessageDoublesUpToALimit(t *testing.T) {
	p := core.NewProducer[int](core.Settings{ID: 7, Type: "job", WorkPulling: true})
	joinWith(p, 0, 1)
	id, _ := p.Send(core.Item{Msg: "job"})
	var delays []time.Duration
	for peer := range 100 {
		require.Equal(t, []uint64{id}, sentTo(p.Take(), peer), "the message is never given up")
		p.Ended(peer, nil)
		delay := time.Duration(0)
		for _, postponed := range p.Take().Postponements {
			delay = postponed.Delay
			p.Resume(postponed.ID)
		}
		delays = append(delays, delay)
		joinWith(p, peer+1, 1)
	}
	const ms = time.Millisecond
	require.Equal(t, []time.Duration{0, 100 * ms, 200 * ms, 400 * ms}, delays[:4])
	require.Equal(t, 30*time.Second, delays[99])
	require.Equal(t, core.Failing{Messages: 1, ID: id, Stops: 100}, p.Failing(5))

	p.Take()
	p.Pull(100, core.Pull{Stream: core.Stream{Producer: 7, Attempt: 1}, Confirmed: 1})
	require.Zero(t, p.Failing(1), "a confirmed message is forgotten")
}

// Only the first message of a window was being handled. The messages behind it aren't to blame.
func TestOnlyTheCurrentMessageIsPostponedAndOnlyWithWorkPulling(t *testing.T) {
	for workPulling, want := range map[bool][]uint64{true: {2, 3}, false: {1, 2, 3}} {
		p := core.NewProducer[int](core.Settings{ID: 7, Type: "job", WorkPulling: workPulling})
		joinWith(p, 0, 3)
		for range 3 {
			p.Send(core.Item{Msg: "job"})
		}
		for peer := range 2 {
			p.Take()
			p.Ended(peer, nil)
			joinWith(p, peer+1, 3)
		}
		require.Equal(t, want, sentTo(p.Take(), 2))
		require.Equal(t, 3-len(want), p.Demand(""), "a postponed message takes no place in a window")
		require.Equal(t, 3, p.UnconfirmedCount())
		require.Equal(t, core.Failing{Messages: 1, ID: 1, Stops: 2}, p.Failing(1))
	}
}

func TestPostponedMessagesLimitTheDemand(t *testing.T) {
	p := core.NewProducer[int](core.Settings{ID: 7, Type: "job", WorkPulling: true})
	joinWith(p, 0, 1000)
	for range 1000 {
		p.Send(core.Item{Msg: "job"})
	}
	p.Ended(0, func(uint64) time.Duration { return time.Second })
	joinWith(p, 1, 10)
	require.Len(t, p.Take().Postponements, 1000)
	require.Zero(t, p.Demand(""))
	n, held := p.UnconfirmedBetween(1, 600)
	require.Equal(t, 600, n)
	require.False(t, held)

	p.Hurry()
	require.Zero(t, p.Demand(""), "the caller has required these delays")
	p.Resume(500)
	require.Equal(t, 9, p.Demand(""))
	p.SetOpenMax(1000)
	require.Zero(t, p.Demand(""), "postponed messages count against the memory limit")
}
