package actor

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// The test compares a mailbox with a slice on random operations, in and between turns.
func TestAMailboxBehavesLikeASlice(t *testing.T) {
	for seed := range uint64(short.Count(200)) {
		random := rand.New(rand.NewPCG(seed, 0))
		var m mailbox
		var twin []any
		most := []int{0, 50}[seed%2]
		if most > 0 {
			m.state.Store(counted)
		}
		sys := &System{account: overload.NewAccount(1 << 30), limited: seed%3 > 0}
		inTurn, receptive := false, true
		popped := uint64(0)
		for i := range 2000 {
			switch n := random.IntN(20); {
			case n < 10 || seed > 190 && i < 1500:
				env := envelope{msg: i}
				if m.wakeUp(env) {
					require.True(t, !inTurn && receptive && len(twin) == 0)
					twin, inTurn = append(twin, i), true
					continue
				}
				var err error
				if size := sys.sizeOf(env.msg) << random.IntN(8); !m.pushFast(env, size, sys.account) {
					err = m.push(env, limits{most: most, account: sys.account, size: size})
				}
				if most > 0 && len(twin) >= most {
					require.ErrorIs(t, err, ErrMailboxFull)
					continue
				}
				require.NoError(t, err)
				twin = append(twin, i)
				due := m.makeDue(held)
				require.Equal(t, !inTurn && receptive, due)
				inTurn = inTurn || due
			case n < 11 && !receptive && !inTurn: // simulate the arrival of a signal
				require.True(t, m.makeDue(0))
				inTurn, receptive = true, true
			case n < 17 && inTurn:
				env, ok := m.pop()
				require.Equal(t, len(twin) > 0, ok)
				if ok {
					require.Equal(t, twin[0], env.msg)
					twin = twin[1:]
					popped++
				}
			case n < 18 && inTurn:
				m.prepend([]envelope{{msg: -i}, {msg: i}}, sys)
				twin = append([]any{-i, i}, twin...)
			case inTurn:
				receptive = random.IntN(5) > 0
				if random.IntN(2) == 0 {
					m.trim(1)
				}
				over := m.settle(receptive, uint32(popped-m.handled()))
				require.Equal(t, !receptive || len(twin) == 0, over)
				require.Equal(t, popped, m.handled())
				inTurn = !over
			}
			require.Equal(t, inTurn, m.busy())
			require.Equal(t, len(twin), m.length())
			require.Equal(t, len(twin) > 0, m.any())
			if used := sys.MailboxBytes(); used < 0 || used > 0 && len(twin) == 0 {
				t.Fatalf("%d messages wait, and the account has %d bytes", len(twin), used)
			}
		}
		rest := m.close()
		require.Len(t, rest, len(twin))
		require.Zero(t, sys.MailboxBytes())
		require.False(t, m.wakeUp(envelope{}))
		require.ErrorIs(t, m.push(envelope{}, limits{}), ErrStopped)
	}
}

func TestMailboxKeepsEverySendersOrder(t *testing.T) {
	var m mailbox
	var senders sync.WaitGroup
	const each = 5000
	for s := range 4 {
		senders.Go(func() {
			for i := range each {
				if env := (envelope{msg: [2]int{s, i}}); !m.pushFast(env, 0, nil) {
					_ = m.push(env, limits{})
				}
				if i%8 == 0 {
					runtime.Gosched() // lets the mailbox run empty
				}
			}
		})
	}
	next := [4]int{}
	for got := 0; got < 4*each; {
		env, ok := m.pop()
		if !ok {
			m.trim(1) // senders may be about to lock the buffer that this removes
			runtime.Gosched()
			continue
		}
		got++
		v := env.msg.([2]int)
		require.Equal(t, next[v[0]], v[1])
		next[v[0]]++
	}
	senders.Wait()
}

func TestMailboxReturnsEveryAcceptedMessageWhenItCloses(t *testing.T) {
	for round := range 300 {
		var m mailbox
		var senders sync.WaitGroup
		var accepted atomic.Int32
		for range 3 {
			senders.Go(func() {
				for range 100 {
					if m.pushFast(envelope{}, 0, nil) || m.push(envelope{}, limits{}) == nil {
						accepted.Add(1)
					}
				}
			})
		}
		for int(accepted.Load()) < round%3 {
			runtime.Gosched()
		}
		rest := m.close()
		senders.Wait()
		require.Len(t, rest, int(accepted.Load()))
		require.Zero(t, m.length())
	}
}

func TestMailboxCostsNoAllocation(t *testing.T) {
	var m mailbox
	msg := any("message")
	for range 64 {
		_ = m.push(envelope{msg: msg}, limits{})
		m.pop()
	}
	require.Zero(t, testing.AllocsPerRun(1000, func() {
		_ = m.push(envelope{msg: msg}, limits{})
		_ = m.push(envelope{msg: msg}, limits{})
		m.pop()
		m.pop()
	}))
}

func TestMailboxGivesTheRoomOfABurstBack(t *testing.T) {
	for _, burst := range []int{1, 9, 64, 65, 600} {
		for _, late := range []int{0, 1, 20} { // number of messages that arrive while the burst is handled
			var m mailbox
			require.True(t, m.wakeUp(envelope{}))
			for range burst {
				require.NoError(t, m.push(envelope{msg: burst}, limits{}))
			}
			for n := 0; m.any(); n++ {
				_, ok := m.pop()
				require.True(t, ok)
				for range late {
					require.NoError(t, m.push(envelope{msg: n}, limits{}))
				}
				late = 0
				m.trim(1) // changes nothing while there are messages
			}
			require.Nil(t, m.buffer.Load(), "after %d messages, %d late", burst, late)
			require.True(t, m.settle(true, 0))
		}
	}
}

// hoard is an actor that reports whether its mailbox still holds a buffer.
type hoard struct{ begun, release chan struct{} }

func (h hoard) Receive(ctx *Context) {
	switch ctx.Message() {
	case "wait":
		h.begun <- struct{}{}
		<-h.release
	case "room":
		ctx.Reply(ctx.cell.mailbox.buffer.Load() != nil)
	}
}

func TestAnActorKeepsNoRoomItDoesNotNeed(t *testing.T) {
	sys, err := NewSystem("test", Config{})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(t.Context())) }()
	h := hoard{make(chan struct{}), make(chan struct{})}
	pid, err := sys.Spawn("", func() Actor { return h })
	require.NoError(t, err)
	pid.Tell("wait")
	<-h.begun
	for range 20 {
		pid.Tell("next")
	}
	h.release <- struct{}{}
	sys.own.workerMonitor.period.Add(1)
	for range 1000 { // the buffer is released when a turn ends, which may be after the turn's replies
		kept, err := AskAs[bool](t.Context(), pid, any("room"))
		require.NoError(t, err)
		if !kept {
			return
		}
	}
	t.Fatal("the actor keeps the room")
}
