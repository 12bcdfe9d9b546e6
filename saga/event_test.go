package saga

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Commit 37a328f1, before release 0.3, wrote these bytes.
func TestAStoredFirstEventKeepsItsOmittableFields(t *testing.T) {
	stored, err := hex.DecodeString("85a46b696e64a773746172746564a26174d6ff6b2b4d80a46a736f6ec40b7b225072696365223a357da4706c616e9182a46e616d65a6636861726765ab636f6d70656e7361746573c3a96f6d69747461626c6591a6436f75706f6e")
	require.NoError(t, err)
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	e, err := reg.Decode(codec.Scope{}, "troupe.saga.Event.v1", stored)
	require.NoError(t, err)

	p := progress{}.evolve(e.(event))
	require.Equal(t, []string{"Coupon"}, p.omittable)
	require.Equal(t, []planned{{Name: "charge", Compensates: true}}, p.plan)
	require.JSONEq(t, `{"Price":5}`, string(p.state))
}

func TestAResultOfRelease08DoesNotRequireItsBranch(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	const stored = "\x83\xa4kind\xabbranch-done\xa4step\xa4book\xa6branch\x82\xa4name\xa3car\xa6result\xc4\x017"
	result, err := reg.Decode(codec.Scope{}, "troupe.saga.Event.v1", []byte(stored))
	require.NoError(t, err)

	var p progress
	for _, e := range []event{
		{Kind: eventStarted, Plan: []planned{{Name: "book", Kind: kindParallel, Compensates: true}, {Name: "pay"}}},
		result.(event), {Kind: eventDone}, {Kind: eventAborted, Failure: &failure{}}, {Kind: eventReversed},
	} {
		p = p.evolve(e)
	}
	require.Equal(t, BranchNames("car"), p.succeededBranches())
	_, err = newFanOut([]branch{{name: "flight"}}, p, nil)
	require.NoError(t, err, "the program may have removed the branch before Inactive existed")
}

func TestTheNamesOfBegunBranchesKeepTheirStoredForm(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	const stored = "\x83\xa4kind\xaebranches-begun\xa4step\xa4book\xa5begun\x91\xa3car"
	begun, err := reg.Decode(codec.Scope{}, "troupe.saga.Event.v1", []byte(stored))
	require.NoError(t, err)
	p := progress{}.evolve(event{Kind: eventStarted, Plan: []planned{{Name: "book", Kind: kindParallel, Compensates: true}}})
	require.Equal(t, []string{"car"}, p.evolve(begun.(event)).branchesBegun())
}

// Commit 0e9df265 first stored these commands, in the histories of the entities that send them.
func TestTheCommandsOfDurableMessagesKeepTheirStoredForm(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	cfg := Config[[]int]{Steps: []Step[[]int]{Await[[]int](Signal[int]("paid"), 0, nil)}}
	sagas := &Type{release: releaseOf(cfg.settings())}
	to, paid := Outbox[[]int]{}, Signal[int]("paid").With(7)
	for _, golden := range []struct {
		message       persistence.Message
		name, payload string
	}{
		{to.Begin("1", []int{5}), "troupe.saga.Begin.v1", "\x81\xa5state\xc4\x03[5]"},
		{to.Signal("1", paid), "troupe.saga.Signal.v1", "\x82\xa4name\xa4paid\xa5value\xc4\x017"},
		{to.SignalWithKey("1", paid, "k"), "troupe.saga.Signal.v1", "\x83\xa4name\xa4paid\xa5value\xc4\x017\xa5token\xd9\x24key-1373efa54462b453dd1afc4515c0bc7b"},
	} {
		command, err := sagas.convert(golden.message.Command)
		require.NoError(t, err)
		name, payload, err := reg.Encode(codec.Scope{}, nil, command)
		require.NoError(t, err)
		require.Equal(t, []string{golden.name, golden.payload}, []string{name, string(payload)})
		read, err := reg.Decode(codec.Scope{}, golden.name, []byte(golden.payload))
		require.NoError(t, err)
		require.Equal(t, command, read)
	}
}
