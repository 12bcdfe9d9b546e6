package core_test

import (
	"encoding/hex"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

// full is a frame in which every field is set.
var full = core.Frame{
	Kind: core.Ask, Number: 300, Within: time.Second, Target: core.Target{Kind: core.Entity, Name: "account", ID: "42"},
	Actor: []byte("me"), Text: "why", Body: []byte{1, 2, 3},
}

// The bytes of a frame must never change: clients and gateways of different releases talk
// to each other.
func TestFramesKeepTheirBytesOnTheWire(t *testing.T) {
	require.Equal(t, "04ac0280a8d6b90703076163636f756e74023432026d6503776879010203", hex.EncodeToString(full.Append(nil)))
	require.Equal(t, "0c00000000000000", hex.EncodeToString(core.Frame{Kind: core.Ping}.Append(nil)))
}

// Kinds are numbers on the wire, so a new one must come last.
func TestKindsKeepTheirNumbersOnTheWire(t *testing.T) {
	for at, kind := range []core.Kind{
		core.Hello, core.Welcome, core.Tell, core.Ask, core.Answer, core.Deliver, core.Subscribe, core.Unsubscribe,
		core.Gateways, core.Goodbye, core.Refused, core.Ping, core.Watch, core.Unwatch, core.Ended,
	} {
		require.Equal(t, fmt.Sprintf("%02x00000000000000", at+1), hex.EncodeToString(core.Frame{Kind: kind}.Append(nil)))
	}
	for at, kind := range []core.TargetKind{core.Actor, core.Singleton, core.Entity, core.Service, core.Publication, core.Subscription, core.Ref} {
		require.Equal(t, fmt.Sprintf("070000%02x00000000", at+1), hex.EncodeToString(core.Frame{Kind: core.Subscribe, Target: core.Target{Kind: kind}}.Append(nil)))
	}
}

func FuzzDecode(f *testing.F) {
	for _, frame := range []core.Frame{full, {Kind: core.Hello, Number: core.Version}, {Kind: core.Gateways, Text: "a:1,b:2"}, {Target: core.RefTo(actor.Location{Path: "/user/api"})}, {}} {
		f.Add(frame.Append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame core.Frame
		var err error
		bound.Allocation(t, len(b), func() { frame, err = core.Decode(b) })
		if err != nil {
			return
		}
		again, err := core.Decode(frame.Append(nil))
		require.NoError(t, err)
		require.Equal(t, frame, again)
		require.NotEmpty(t, frame.Target.String())
	})
}

func TestALocationHasALimit(t *testing.T) {
	_, err := core.Decode(core.Frame{Actor: make([]byte, core.ActorMax+1)}.Append(nil))
	require.ErrorContains(t, err, "1025 bytes")
}

func TestContactsTakeTurns(t *testing.T) {
	firsts := map[string]bool{}
	for seed := range uint64(100) {
		c := core.NewContacts([]string{"a:1", "b:1", "c:1", "a:1", ""}, seed)
		first := c.Next()
		firsts[first] = true
		turns := []string{first, c.Next(), c.Next()}
		require.Equal(t, first, c.Next(), "all were dialed: it begins again")
		slices.Sort(turns)
		require.Equal(t, []string{"a:1", "b:1", "c:1"}, turns)
	}
	require.Len(t, firsts, 3, "clients spread")
}

func TestAnnouncedContactsSupplementTheConfiguredOnes(t *testing.T) {
	c := core.NewContacts([]string{"a:1"}, 0)
	require.Equal(t, "a:1", c.Next())
	require.True(t, c.Announce([]string{"b:1", "a:1"}, nil))
	require.False(t, c.Announce([]string{"a:1"}, []string{"b:1"}))
	require.Equal(t, []string{"a:1", "b:1"}, c.All())
	require.Equal(t, "b:1", c.Next(), "not the one that was dialed last")
	require.True(t, c.Announce(nil, nil))
	require.Equal(t, "a:1", c.Next(), "the configured ones stay")
}

// dial returns the next n addresses, all of which fail.
func dial(c *core.Contacts, n int) (addrs []string) {
	for range n {
		addrs = append(addrs, c.Next())
		c.Failed()
	}
	return addrs
}

func TestUnreachableContactsAreDialledLast(t *testing.T) {
	for seed := range uint64(50) {
		c := core.NewContacts([]string{"a"}, seed)
		c.Next()
		c.Succeeded()
		c.Announce([]string{"a", "b", "c"}, []string{"c", "d", "e"})
		silent := seed%2 == 0
		if silent {
			c.Avoid()
		}
		turns := dial(&c, 5)
		require.ElementsMatch(t, []string{"b", "c"}, turns[:2], "c has restarted, and is in both lists")
		if silent {
			require.ElementsMatch(t, []string{"d", "e"}, turns[2:4])
			require.Equal(t, "a", turns[4])
		} else {
			require.Equal(t, "a", turns[2], "only the connection has broken")
			require.ElementsMatch(t, []string{"d", "e"}, turns[3:])
		}
	}
}

func TestConfiguredAndLearntContactsAlternateOnceAllHaveFailed(t *testing.T) {
	for seed := range uint64(50) {
		c := core.NewContacts([]string{"a", "b"}, seed)
		c.Announce([]string{"a", "w", "x", "y"}, []string{"z"})
		require.ElementsMatch(t, c.All(), dial(&c, 6))
		var turns [2][]string
		for i, addr := range dial(&c, 8) {
			turns[i%2] = append(turns[i%2], addr)
		}
		require.ElementsMatch(t, []string{"a", "b", "a", "b"}, turns[0])
		require.ElementsMatch(t, []string{"w", "x", "y", "z"}, turns[1])

		c.Announce([]string{"a", "new"}, nil)
		require.Equal(t, "new", c.Next(), "a full gateway has named another")
	}
}

// Alternating would give a single learnt address every second attempt, at the expense of the others.
func TestFewLearntContactsGetNoMoreTurnsThanConfiguredOnes(t *testing.T) {
	c := core.NewContacts([]string{"a", "b", "c"}, 1)
	c.Announce([]string{"z"}, nil)
	for range 3 {
		require.ElementsMatch(t, c.All(), dial(&c, 4))
	}
}

func TestAnAnnouncementCountsItsUnreachableAddresses(t *testing.T) {
	f := core.Announcement([]string{"a:1"}, []string{"b:1"})
	require.Equal(t, "0901000000000007613a312c623a31", hex.EncodeToString(f.Append(nil)))
	for number, want := range map[uint64]int{0: 0, 1: 1, 2: 2, 1 << 63: 2} {
		f.Number = number
		reachable, unreachable := f.Announced()
		require.Len(t, unreachable, want)
		require.Equal(t, []string{"a:1", "b:1"}, slices.Concat(reachable, unreachable))
	}
}

// A client pauses once all its contact points have failed, and not before.
func TestAClientPausesOnlyAfterAllContactsHaveFailed(t *testing.T) {
	c := core.NewContacts([]string{"a:1", "b:1"}, 0)
	for _, want := range []int{0, 0, 1, 1, 1, 2} { // the first failure is the loss of a connection
		require.Equal(t, want, c.Failed())
	}
	c.Succeeded()
	require.Zero(t, c.Failed())
}

// The cluster can recover the target of a client's ref, and ignores refs of other forms.
func TestRefsComeBack(t *testing.T) {
	for _, at := range []actor.Location{
		{System: "shop", Addr: "a:1", UID: 7, Path: "/user/desk/ada", ID: 9},
		{System: "shop", Path: "/sharding/account/a%2Fb"},
	} {
		back, ok := core.TargetOfRef(actor.Location{System: "phone", Path: core.RefPath(at)})
		require.True(t, ok)
		require.Equal(t, at, back)
		require.Contains(t, core.RefTo(at).String(), at.Path)
	}
	for _, other := range []string{"/client", "/client/", "/client/x", "/client/AAAA", "/client/actor \"/user/api\"", "/user/x"} {
		_, ok := core.TargetOfRef(actor.Location{Path: other})
		require.False(t, ok, other)
	}
}
