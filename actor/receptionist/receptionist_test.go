package receptionist_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/internal/testing/actortest"
)

const (
	printers = receptionist.ServiceKey[int]("printers")
	scanners = receptionist.ServiceKey[int]("scanners")
)

func refs(n ...actor.PID) (all []actor.Ref[int]) {
	for _, p := range n {
		all = append(all, actor.Narrow[int](p))
	}
	return all
}

func TestFindReturnsTheRefsOfAKeyInRegistrationOrder(t *testing.T) {
	sys := actortest.NewSystem(t)
	_, pid1 := actortest.SpawnRecorder(t, sys, "1")
	_, pid2 := actortest.SpawnRecorder(t, sys, "2")
	one, two := actor.Narrow[int](pid1), actor.Narrow[int](pid2)
	found := func(k receptionist.ServiceKey[int]) []actor.Ref[int] {
		l, err := k.Find(t.Context(), sys)
		require.NoError(t, err)
		require.Equal(t, k, l.Key)
		return l.Refs
	}
	require.Empty(t, found(printers))
	require.NoError(t, printers.Register(sys, one))
	require.NoError(t, printers.Register(sys, two))
	require.NoError(t, printers.Register(sys, one), "again")
	require.NoError(t, scanners.Register(sys, one))
	require.Equal(t, refs(pid1, pid2), found(printers))
	require.Equal(t, refs(pid1), found(scanners))
	words, err := receptionist.ServiceKey[string]("printers").Find(t.Context(), sys)
	require.NoError(t, err)
	require.Empty(t, words.Refs, "keys with different types are different")

	require.NoError(t, printers.Deregister(sys, one))
	require.NoError(t, printers.Deregister(sys, one), "not there any more")
	require.Equal(t, refs(pid2), found(printers))
	require.Equal(t, refs(pid1), found(scanners), "deregistered from one key only")
	require.NoError(t, printers.Register(sys, one))
	require.Equal(t, refs(pid2, pid1), found(printers))
}

func TestReceptionistTellsOfChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := actortest.NewSystem(t)
		_, service := actortest.SpawnRecorder(t, sys, "service")
		r, subscriber := actortest.SpawnRecorder(t, sys, "subscriber")
		quits, quitter := actortest.SpawnRecorder(t, sys, "quitter")
		listing := func(k receptionist.ServiceKey[int], pids ...actor.PID) any {
			return receptionist.Listing[int]{Key: k, Refs: refs(pids...)}
		}
		require.NoError(t, printers.Subscribe(sys, subscriber))
		require.NoError(t, printers.Subscribe(sys, quitter))
		require.NoError(t, printers.Register(sys, actor.Narrow[int](service)))
		require.NoError(t, scanners.Register(sys, actor.Narrow[int](service)))
		require.NoError(t, scanners.Subscribe(sys, subscriber))
		require.Equal(t, []any{listing(printers), listing(printers, service), listing(scanners, service)}, r.Next(t, 3))
		require.NoError(t, scanners.Unsubscribe(sys, subscriber))
		require.NoError(t, actor.GracefulStop(t.Context(), quitter))
		require.NoError(t, actor.GracefulStop(t.Context(), service))
		require.Equal(t, listing(printers), r.Next(t, 1)[3], "a stopped actor is deregistered")
		synctest.Wait()
		require.Equal(t, 4, r.Count())
		require.Equal(t, 2, quits.Count())
	})
}

func TestNobodyCannotRegisterOrSubscribe(t *testing.T) {
	sys := actortest.NewSystem(t)
	key := receptionist.ServiceKey[string]("k")
	for _, err := range []error{
		key.Register(sys, actor.Ref[string]{}), key.Subscribe(sys, nil), key.Subscribe(sys, actor.PID{}),
	} {
		require.ErrorIs(t, err, actor.ErrNoRecipient)
	}
}

func TestKeysAreListed(t *testing.T) {
	sys := actortest.NewSystem(t)
	services := func(after string, limit int) (keys []string) {
		page, err := receptionist.Services(t.Context(), sys, after, limit)
		require.NoError(t, err)
		for _, r := range page {
			require.Len(t, r.Refs, 1)
			keys = append(keys, r.Key)
		}
		return keys
	}
	require.Empty(t, services("", 10))
	_, err := printers.Find(t.Context(), sys)
	require.NoError(t, err)
	_, pid := actortest.SpawnRecorder(t, sys, "one")
	ref := actor.Narrow[int](pid)
	for _, key := range []receptionist.ServiceKey[int]{"c", "a", "b"} {
		require.NoError(t, key.Register(sys, ref))
	}
	require.Equal(t, []string{"a int", "b int", "c int"}, services("", 10))
	require.Equal(t, []string{"b int"}, services("a int", 1))
}

func TestSendReachesOneActorOfAServiceAndSendToAllReachesEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := actortest.NewSystem(t)
		a, aPID := actortest.SpawnRecorder(t, sys, "a")
		b, bPID := actortest.SpawnRecorder(t, sys, "b")
		dead, deadPID := actortest.SpawnRecorder(t, sys, "dead")
		actor.Subscribe[actor.DeadLetter](sys, deadPID)
		require.NoError(t, printers.Send(sys, 1))
		require.NoError(t, printers.SendToAll(sys, 2))
		require.Equal(t, 2, dead.Next(t, 2)[1].(actor.DeadLetter).Message)
		require.NoError(t, printers.Register(sys, actor.Narrow[int](aPID)))
		require.NoError(t, printers.Register(sys, actor.Narrow[int](bPID)))
		const sent = 64 // enough for a random choice to pick both actors
		for range sent {
			require.NoError(t, printers.Send(sys, 1))
		}
		synctest.Wait()
		require.Equal(t, sent, a.Count()+b.Count())
		require.NotZero(t, a.Count()*b.Count())
		require.NoError(t, printers.SendToAll(sys, 1))
		synctest.Wait()
		require.Equal(t, sent+2, a.Count()+b.Count())
	})
}

func TestRefStartsOneReceptionist(t *testing.T) {
	sys := actortest.NewSystem(t)
	first, err := receptionist.Ref(sys)
	require.NoError(t, err)
	require.Equal(t, "/system/receptionist", first.Path())
	second, err := receptionist.Ref(sys)
	require.NoError(t, err)
	require.Equal(t, first, second)
}
