package persistence

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/bound"
)

// What is stored must be read by every later release.
func TestRememberedCommandsAsBytes(t *testing.T) {
	o := outcome{id: CommandID{Key: "till", Number: 7}, answers: []answer{{"ok", []byte{1, 2}}}}
	require.Equal(t, "0474696c6c0701026f6b020102", hex.EncodeToString(o.append(nil)))
	w := newDedupWindow(2)
	w.add(outcome{id: CommandID{Key: "forgotten"}})
	w.add(outcome{id: CommandID{Key: "a"}})
	w.add(o)
	s := wrap(Snapshot{Seq: 3, Name: "purse", Payload: []byte{9, 9}}, w.all())
	require.Equal(t, "troupe.persistence.Remembering.v1", s.Name)
	require.Equal(t, "0201610000"+"0474696c6c0701026f6b020102"+"057075727365"+"0909", hex.EncodeToString(s.Payload))
	back, commands, err := unwrapSnapshot(s)
	require.NoError(t, err)
	require.Equal(t, Snapshot{Seq: 3, Name: "purse", Payload: []byte{9, 9}}, back)
	require.Equal(t, []outcome{{id: CommandID{Key: "a"}}, o}, commands)
}

func FuzzRememberedCommands(f *testing.F) {
	w := newDedupWindow(2)
	w.add(outcome{id: CommandID{Key: "till", Number: 7}, answers: []answer{{"ok", []byte{1, 2}}}})
	f.Add(wrap(Snapshot{Name: "purse", Payload: []byte{9, 9}}, w.all()).Payload)
	f.Fuzz(func(t *testing.T, b []byte) {
		bound.Allocation(t, len(b), func() {
			_, _ = decodeOutcome(b)
			_, _, _ = unwrapSnapshot(Snapshot{Name: rememberingName, Payload: b})
		})
	})
}
