package host

import (
	"context"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
)

// newHeir returns the set of a shard that waits for the states of the grant previous.
func newHeir(t *testing.T, previous actor.Epoch) *entitySet {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	table := newTable(sys, Settings{Name: "t", Shards: 1, BufferMax: 8}, countingRegion{wanted: new(int)})
	s := table.newEntitySet(Grant{Former: Former{Epoch: previous}}, nil)
	s.inheriting = true
	return s
}

func partWith(epoch actor.Epoch, number uint64, id string) StatesPart {
	return StatesPart{Epoch: epoch, Part: warm.Part{
		Parcel: warm.ParcelID{Node: 1, Number: number}, States: 1, Pieces: []warm.Piece{{ID: id, Data: []byte{1}}},
	}}
}

func TestAStateIsAcceptedOnlyBeforeItsEntityMayHaveStarted(t *testing.T) {
	previous, other := actor.Epoch{Count: 2}, actor.Epoch{Count: 1}
	s := newHeir(t, previous)
	s.formerHosts = formerHosts{{Former: Former{Epoch: previous}, ids: map[string]idState{"taken": idTaken, "running": idHeld}}}
	lingered := func(m StatesPart) StatesPart {
		m.Lingered = true
		return m
	}
	accepted, refused := warm.Ack{Parts: 1}, warm.Ack{Refused: true}

	require.Equal(t, refused, s.inheritPart(partWith(other, 1, "of an earlier grant")))
	require.Equal(t, accepted, s.inheritPart(partWith(previous, 2, "idle")))
	s.endInheriting()
	require.Equal(t, refused, s.inheritPart(partWith(previous, 3, "late")))
	require.Equal(t, refused, s.inheritPart(lingered(partWith(other, 4, "taken"))))
	require.Equal(t, refused, s.inheritPart(lingered(partWith(previous, 5, "running"))))
	require.Equal(t, refused, s.inheritPart(lingered(partWith(previous, 6, "freed"))))
	require.Equal(t, accepted, s.inheritPart(lingered(partWith(previous, 7, "taken"))))
	require.Equal(t, map[string][]byte{"idle": {1}, "taken": {1}}, s.states.take().ByID)
}

func TestAStateIsDroppedIfAnotherOwnerHasHeldTheLease(t *testing.T) {
	s := newHeir(t, actor.Epoch{})
	s.states.leased(5)
	s.states.inherit("direct", []byte{1}, 4)
	s.states.inherit("after a gap", []byte{1}, 3)
	require.Equal(t, map[string][]byte{"direct": {1}}, s.states.take().ByID)
	require.EqualValues(t, 1, warm.Dropped(s.sys, warm.LeaseGap))
}
