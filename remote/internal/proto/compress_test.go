package proto

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLargeBodiesAreCompressedUnlessTheyAreRandom(t *testing.T) {
	random, text := make([]byte, 2*halvedFrom), []byte{}
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for i := 0; len(text) <= 2*halvedFrom; i++ {
		text = fmt.Appendf(text, `{"id":%d,"status":"open"},`, i)
	}
	for title, c := range map[string]struct {
		body []byte
		most int // largest acceptable size after compression, in per cent
	}{
		"text":                      {text[:sampledFrom], 50},
		"text in two halves":        {text[:halvedFrom+1], 50},
		"halves with a long length": {text[:2*halvedFrom], 50},
		"a random first half":       {slices.Concat(random[:halvedFrom], text[:halvedFrom]), 75},
		"a random sample":           {slices.Concat(text[:200_000], random[:16<<10], text[:200_000]), 50},
		"repeated random bytes":     {bytes.Repeat(random[:64<<10], 20), 50},
		"random bytes":              {random, 100},
	} {
		t.Run(title, func(t *testing.T) {
			header := append(BeginFrame(nil, KindMessage), 0)
			frame, scratch := (&Form{S2: 1}).Compress(slices.Concat(header, c.body), len(header), nil, func(first, second func()) { second(); first() })
			body := frame[len(header):]
			require.LessOrEqual(t, 100*len(body), c.most*len(c.body))
			if frame[HeaderSize+1]&BodyS2 == 0 {
				require.Nil(t, scratch, "a futile attempt needs no work buffer")
			} else {
				var err error
				body, err = Unpack(body, LargeMessageMax)
				require.NoError(t, err)
			}
			require.True(t, bytes.Equal(c.body, body))
		})
	}
}
