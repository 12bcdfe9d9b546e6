package outbox_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/wire"
)

var (
	receiver = outbox.Address{Type: "t", ID: "i"}
	posted   = &outbox.Posted{
		Message: outbox.Message{
			Purpose: outbox.Returned, To: receiver, Reason: "no", Carried: wire.Carried{Trace: "T", Metadata: "k=v"},
			Command: outbox.Encoded{Name: "C", Payload: []byte{1}}, IfRefused: outbox.Encoded{Name: "R", Payload: []byte{2}},
		},
		From: outbox.Address{Type: "f", ID: "j"}, Seq: 5, Time: time.Unix(0, 3).UTC(), Offset: outbox.Offset{Commit: 300, Index: 4},
	}
	records = map[string]outbox.Record{
		"p\x01\x02\x03\x04\x05\x01": outbox.Progress{Start: outbox.Offset{Commit: 1, Index: 2}, Done: outbox.Offset{Commit: 3, Index: 4}, Listed: 5, Paused: true},
		"l\x01t\x01i\x01":           outbox.Listing{Receiver: receiver, Listed: true},
	}
)

const (
	storedMessage = "\x00\x00\x00\x01\x01t\x01i\x01C\x01\x01\x01R\x01\x02\x02no\x01T\x03k=v"
	storedPosted  = "\xac\x02\x04\x01f\x01j\x05\x06" + storedMessage
)

func TestTheStoredFormsNeverChange(t *testing.T) {
	require.Equal(t, storedMessage, string(posted.Message.Append(nil)))
	require.Equal(t, storedPosted, string(posted.Append(nil)))
	read, err := outbox.DecodePosted([]byte(storedPosted + "a later field"))
	require.NoError(t, err)
	require.Equal(t, posted, read)
	require.Equal(t, storedMessage+"\x09following\x02", string(outbox.AppendExtent([]byte(storedMessage), 2)))
	for stored, record := range records {
		require.Equal(t, stored, string(record.Append(nil)))
		read, err := outbox.DecodeRecord([]byte(stored + "a later field"))
		require.NoError(t, err)
		require.Equal(t, record, read)
	}
	require.Equal(t, []string{"troupe.outbox/f/start", "troupe.outbox/f/progress", "troupe.outbox/f/refused", "troupe.outbox/f/parked/299ddafdb872705de3d0629dd009eaa8"},
		[]string{outbox.StartID("f"), outbox.ProgressID("f"), outbox.RefusedID("f"), outbox.ParkedID("f", receiver)})
	require.Equal(t, "troupe.outbox/f/rejected", outbox.RejectedID("f"))
	require.Equal(t, "troupe.outbox/t/keys/299ddafdb872705de3d0629dd009eaa8", outbox.KeysID(receiver))
}

func TestOnlyItsOwnKeyDecryptsAMessage(t *testing.T) {
	key := outbox.NewKey(7, receiver)
	encrypted, err := key.Encrypt(posted.Message)
	require.NoError(t, err)
	content, ok := encrypted.Encrypted()
	require.True(t, ok)
	stored, err := outbox.DecodeKey(content.KeySeq, key.Append(nil))
	require.NoError(t, err)
	require.Equal(t, key, stored)
	plain, err := stored.Decrypt(content)
	require.NoError(t, err)
	require.Equal(t, posted.Message, plain)
	_, err = outbox.NewKey(7, receiver).Decrypt(content)
	require.Error(t, err)
}

func FuzzRecords(f *testing.F) {
	f.Add([]byte(storedPosted))
	for stored := range records {
		f.Add([]byte(stored))
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		outbox.Following([]string{outbox.Tag}, payload) // must not panic
		if key, err := outbox.DecodeKey(1, payload); err == nil {
			_, err = key.Decrypt(outbox.Encrypted{})
			require.Error(t, err)
		}
		if p, err := outbox.DecodePosted(payload); err == nil {
			again, err := outbox.DecodePosted(p.Append(nil))
			require.NoError(t, err)
			require.Equal(t, p.Append(nil), again.Append(nil))
		}
		if record, err := outbox.DecodeRecord(payload); err == nil {
			again, err := outbox.DecodeRecord(record.Append(nil))
			require.NoError(t, err)
			require.Equal(t, record, again)
		}
	})
}
