package persistence

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

// Every later release must be able to read these stored bytes.
func TestTheStoredFormOfRememberedCommandsIsStable(t *testing.T) {
	o := outcome{Key: "till", Number: 7, Values: []journals.Value{{Name: "ok", Payload: []byte{1, 2}}}}
	require.Equal(t, "0474696c6c0701026f6b020102", hex.EncodeToString(o.Append(nil)))
	w := dedupWindow{windowLimits: windowLimits{always: 2, most: 2}}
	for _, key := range []string{"forgotten", "a", "till"} {
		w.add(outcome{Key: key}, nil)
	}
	w.add(o, nil)
	purse := journals.Value{Name: "purse", Payload: []byte{9, 9}}
	name, payload := journals.WrapSnapshot(purse, w.all())
	require.Equal(t, "troupe.persistence.Remembering.v1", name)
	require.Equal(t, "0201610000"+"0474696c6c0701026f6b020102"+"057075727365"+"0909", hex.EncodeToString(payload))
	back, commands, err := journals.UnwrapSnapshot(name, payload)
	require.NoError(t, err)
	require.Equal(t, purse, back)
	require.Equal(t, []outcome{{Key: "a"}, o}, commands)
}

func TestTheStoredFormOfRequestsAndNotesIsStable(t *testing.T) {
	o := outcome{Key: "a", Request: 0x0102030405060708, At: 300}
	require.Equal(t, "01610000"+"520102030405060708", hex.EncodeToString(o.Append(nil)))

	records := []outcome{o, {Key: "b", At: 302}, {Key: journals.PositionsKey}}
	noted := withNotes(records, "ABCD")
	require.Equal(t, outcome{Number: 3, Values: []journals.Value{
		{Name: "\x00fields ABCD"},
		{Name: "\x00times \xac\x02\x02"},
		{Name: "\x00requests \x01\x02\x03\x04\x05\x06\x07\x08\x00\x00\x00\x00\x00\x00\x00\x00"},
	}}, noted[0])
	_, stored, err := journals.UnwrapSnapshot(journals.WrapSnapshot(journals.Value{Name: "purse"}, noted))
	require.NoError(t, err)
	back, known := cutNotes(stored, 999)
	require.Equal(t, records, back)
	require.EqualValues(t, "ABCD", known)
}

func FuzzRememberedCommands(f *testing.F) {
	o := outcome{Key: "till", Number: 7, Values: []journals.Value{{Name: "ok", Payload: []byte{1, 2}}}}
	name, payload := journals.WrapSnapshot(journals.Value{Name: "purse", Payload: []byte{9, 9}}, []outcome{o})
	f.Add(payload)
	f.Fuzz(func(t *testing.T, b []byte) {
		bound.Allocation(t, len(b), func() {
			_, _ = journals.DecodeRecord(b)
			_, records, _ := journals.UnwrapSnapshot(name, b)
			_, _ = cutNotes(records, 0)
		})
	})
}
