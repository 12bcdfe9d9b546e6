package codec

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Marker is like actor.Returns.
type Marker[R any] struct{}

func TestAnEmbeddedEmptyStructIsNotWrittenButStillRead(t *testing.T) {
	type asMap struct {
		Marker[int]
		N int
	}
	type asArray struct {
		//lint:ignore U1000 msgpack reads the tag by reflection
		_msgpack struct{} `msgpack:",as_array"`
		Marker[int]
		N int
	}
	reg := NewRegistry()
	require.NoError(t, Register[asMap](reg, "map"))
	require.NoError(t, Register[asArray](reg, "array"))
	const short, long, array = "\x81\xa1N\x07", "\x82\xa6Marker\x80\xa1N\x07", "\x92\x80\x07"

	for msg, want := range map[any]string{asMap{N: 7}: short, asArray{N: 7}: array} {
		_, body, err := reg.Encode(Scope{}, nil, msg)
		require.NoError(t, err)
		require.Equal(t, want, string(body))
	}
	for _, body := range []string{short, long, array} {
		got, err := reg.Decode(Scope{}, "map", []byte(body))
		require.NoError(t, err)
		require.Equal(t, asMap{N: 7}, got)
	}

	const earlier = schemaHead + "\n\narray msgpack\n\t0:Marker struct\n\t1:N int\n\nmap msgpack\n\tMarker struct\n\tN int\n"
	require.NotContains(t, reg.Schema(), "\tMarker")
	changes, err := Changes(earlier, reg.Schema())
	require.NoError(t, err)
	require.Empty(t, changes)
}
