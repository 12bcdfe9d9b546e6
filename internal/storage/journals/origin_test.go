package journals

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

// Commit 98f4f4743 has introduced this format.
func TestTheStoredFormatOfASecondStepIsStable(t *testing.T) {
	for stored, kind := range map[string]OriginKind{
		"01610700" + "6400000000000009" + "4400000000000002": DurableProducer,
		"01610700" + "7600000000000009" + "5600000000000002": VolatileProducer,
	} {
		rec, second := Record{Key: "a", Number: 7, Origin: NewOrigin(kind, 9)}, NewOrigin(kind, 2).OfSecondSteps()
		payload := second.Append(rec.Append(nil))
		require.Equal(t, stored, hex.EncodeToString(payload))
		back, secondBack, err := DecodeStep(payload)
		require.NoError(t, err)
		require.Equal(t, rec, back)
		require.Equal(t, second, secondBack)
	}
}

func TestTheStoredFormOfAnOriginIsStable(t *testing.T) {
	for stored, rec := range map[string]Record{
		"01610700" + "6400000000000102":                        {Key: "a", Number: 7, Origin: NewOrigin(DurableProducer, 0xff<<56|0x102)},
		"01610000" + "6d00000000000000":                        {Key: "a", Origin: NewOrigin(Reminder, 0)},
		"01610000" + "520000000000000009" + "7600000000000001": {Key: "a", Request: 9, Origin: NewOrigin(VolatileProducer, 1)},
	} {
		require.Equal(t, stored, hex.EncodeToString(rec.Append(nil)))
		back, err := DecodeRecord(append(rec.Append(nil), "a later field"...))
		require.NoError(t, err)
		require.Equal(t, rec, back)
	}
}

func TestAProgramMayAddTextToTheKeyOfADelivery(t *testing.T) {
	origin := NewOrigin(DurableProducer, 5)
	stored, found := SplitKey("fee/" + JoinKey("till", origin) + "/2")
	require.Equal(t, "fee/till/2", stored)
	require.Equal(t, origin, found)
}

func FuzzSplitKey(f *testing.F) {
	f.Fuzz(func(t *testing.T, key string) {
		stored, origin := SplitKey(key)
		if origin == 0 {
			require.Equal(t, key, stored)
			return
		}
		require.True(t, origin.IsDelivery())
		require.NotEmpty(t, stored)
		require.Len(t, JoinKey(stored, origin), len(key))
	})
}
