package warm

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

var parcel = ParcelID{Node: 1, Number: 2}

func randomStates(r *rand.Rand) map[string][]byte {
	states := map[string][]byte{}
	for id := range 1 + r.IntN(8) {
		state := make([]byte, []int{0, 1, partSizeMax - pieceOverhead - 1, partSizeMax, r.IntN(5 * partSizeMax)}[r.IntN(5)])
		for i := 0; i < len(state); i += 997 {
			state[i] = byte(r.Uint32())
		}
		states[fmt.Sprint(id)] = state
	}
	return states
}

func TestStatesArriveOnceAndUnchangedAlthoughPartsAndAnswersAreLost(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		states, arrived := randomStates(r), map[string][]byte{}
		parts := cut(states, partSizeMax)
		s, a := sender{parts: uint64(len(parts)), patience: time.Minute}, Assembly{}
		complete := func(id string, state []byte) {
			require.NotContains(t, arrived, id)
			arrived[id] = state
		}
		losses := maxRepeats
		isLost := func() bool {
			losses--
			return losses >= 0 && r.IntN(2) == 0
		}
		for effect := s.step(begun{}); effect != (finish{}); {
			req, answered, ack := effect.(request), false, Ack{}
			for i := req.first; i < max(req.end, req.first+1); i++ {
				part := Part{Parcel: parcel, States: uint64(len(states)), Index: i}
				if i < req.end {
					part.Pieces = parts[i]
				}
				encoded := part.Append(nil)
				require.Less(t, len(encoded), partSizeMax+100)
				answered = !isLost()
				if answered {
					ack = a.Add(ReadPart(wire.NewReader(encoded)), complete)
				}
			}
			require.Nil(t, s.step(received{req.round}))
			if answered && !isLost() {
				effect = s.step(ack)
			} else {
				effect = s.step(ticked{ran: askEvery})
			}
		}
		require.Len(t, arrived, len(states), "seed %d", seed)
		for id, state := range states {
			require.True(t, string(state) == string(arrived[id]), "seed %d, state %s", seed, id)
		}
		require.Zero(t, a.Close())
	}
}

func TestASenderGivesUp(t *testing.T) {
	gone := &actor.DeadLetterError{Reason: actor.DropQuarantined}
	for title, c := range map[string]struct {
		inputs []senderInput // are repeated
		steps  int
		err    error
	}{
		"if the receiver refuses":           {[]senderInput{Ack{Refused: true}}, 1, errRefused},
		"if the receiver claims too much":   {[]senderInput{Ack{Parts: window + 1}}, 1, errRefused},
		"if the receiver is gone":           {[]senderInput{failed{gone}}, 1, gone},
		"if the same part is always lost":   {[]senderInput{Ack{}}, 1 + maxRepeats, errKeepsLost},
		"if nothing is read":                {[]senderInput{ticked{ran: time.Second}}, 10, errSilent},
		"if a reachable node reads nothing": {[]senderInput{ticked{ran: time.Second, reachable: true}}, 60, errSilent},
		"if the connection stays broken":    {[]senderInput{ticked{ran: time.Second}, failed{&actor.DeadLetterError{Reason: actor.DropUnreachable}}}, 19, errSilent},
	} {
		t.Run(title, func(t *testing.T) {
			s := sender{parts: 100, patience: 10 * time.Second}
			effect := s.step(begun{})
			for i := range c.steps {
				require.NotEqual(t, finish{c.err}, effect)
				effect = s.step(c.inputs[i%len(c.inputs)])
			}
			require.Equal(t, finish{c.err}, effect)
			require.Nil(t, s.step(Ack{Parts: 1}))
		})
	}
}

func TestOtherTrafficProlongsADeliveryOnlyWhileItsPartsAreQueued(t *testing.T) {
	s, second := sender{parts: 100, patience: 10 * time.Second}, ticked{ran: time.Second, flowing: true}
	s.step(begun{})
	for range 100 {
		require.Nil(t, s.step(second))
	}
	for range 9 {
		s.step(received{s.round})
		require.Equal(t, request{round: s.round + 1}, s.step(second))
	}
	s.step(received{s.round})
	require.Equal(t, finish{errSilent}, s.step(second))
}

func TestAnAssemblyRefusesPiecesThatItCannotUse(t *testing.T) {
	first := Piece{ID: "a", Data: []byte{1}, Rest: 2}
	for title, pieces := range map[string][]Piece{
		"a state that is too large":  {{ID: "a", Data: []byte{1}, Rest: SizeMax}},
		"a size that overflows":      {{ID: "a", Data: []byte{1}, Rest: 1<<64 - 1}},
		"a piece of another state":   {first, {ID: "b", Data: []byte{2, 3}}},
		"a state that grows":         {first, {ID: "a", Data: []byte{2, 3}, Rest: 1}},
		"a state that shrinks":       {first, {ID: "a", Data: []byte{2}}},
		"more states than announced": {{ID: "b"}, {ID: "c"}},
	} {
		t.Run(title, func(t *testing.T) {
			var a Assembly
			ack := a.Add(Part{Parcel: parcel, States: 1, Pieces: pieces}, func(id string, _ []byte) { require.Equal(t, "b", id) })
			require.True(t, ack.Refused)
			require.Zero(t, a.partial)
		})
	}
}

func TestALaterParcelReplacesAnEarlierOne(t *testing.T) {
	var a Assembly
	never := func(string, []byte) { t.Fatal("a state is complete") }
	begin := func(number uint64) Ack {
		return a.Add(Part{Parcel: ParcelID{Node: 1, Number: number}, States: number, Pieces: []Piece{{Data: []byte{1}, Rest: 1}}}, never)
	}
	require.Equal(t, Ack{Parts: 1}, begin(2))
	require.Equal(t, Ack{Parts: 1}, begin(3))
	require.Equal(t, Ack{Refused: true}, begin(2))
	require.Equal(t, 3, a.Close())
}

func FuzzAssembly(f *testing.F) {
	first := Part{Parcel: parcel, States: 2, Pieces: []Piece{{ID: "a", Data: []byte{1}}, {ID: "b", Data: []byte{2}, Rest: 1}}}
	second := Part{Parcel: parcel, States: 2, Index: 1, Pieces: []Piece{{ID: "b", Data: []byte{3}}}}
	f.Add(second.Append(first.Append(nil)))
	f.Fuzz(func(t *testing.T, b []byte) {
		var a Assembly
		completed := 0
		for r := wire.NewReader(b); r.Len() > 0 && r.Err() == nil; {
			a.Add(ReadPart(r), func(_ string, state []byte) { completed += len(state) })
			require.LessOrEqual(t, cap(a.partial.Data), SizeMax)
		}
		require.LessOrEqual(t, completed, len(b))
		require.GreaterOrEqual(t, a.Close(), 0)
	})
}

func TestAWaitCountsOnlyWhileTheProcessRunsAndNoStateMoves(t *testing.T) {
	var o Outflow
	now := time.Unix(1, 0)
	tickAfter := func(d time.Duration) time.Duration {
		now = now.Add(d)
		return o.Tick(now, time.Second)
	}
	tickAfter(0)
	require.Zero(t, tickAfter(time.Second))
	require.Equal(t, 58*time.Second, tickAfter(time.Minute))
	require.Equal(t, 3*time.Second, o.Waited(time.Hour))
	require.Equal(t, time.Second, o.Waited(time.Second))
	o.NoteProgress()
	tickAfter(time.Second)
	require.Zero(t, o.Waited(time.Hour))
}

func TestDeliveriesToOneNodeTakeTurns(t *testing.T) {
	var th throttle
	var started []string
	acquire := func(addr, name string, bytes int) {
		th.acquire(addr, bytes, func() { started = append(started, name) })
	}
	acquire("a", "first", inFlightMax-1)
	acquire("a", "second", 2)
	acquire("a", "third", 1)
	acquire("b", "elsewhere", inFlightMax+1)
	require.Equal(t, []string{"first", "elsewhere"}, started)
	th.release("a", inFlightMax-1)
	require.Equal(t, []string{"first", "elsewhere", "second", "third"}, started)
	th.release("a", 3)
	th.release("b", inFlightMax+1)
	require.Empty(t, th.byAddr)
}
