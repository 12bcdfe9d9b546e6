package codec_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
)

func TestTheErrorForALargeFieldNamesTheSizeReached(t *testing.T) {
	type article struct{ Text, Notes string }
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[article](reg, "article", codec.MaxSize(1000)))
	_, err := reg.Append(codec.Scope{Registry: reg}, nil, article{Text: strings.Repeat("x", 5000)})
	require.ErrorIs(t, err, codec.ErrTooLarge)
	require.ErrorContains(t, err, "5006 bytes or more, at most 1000")
}
