package compat_test

import (
	"encoding/hex"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

// stored is a line of a file in testdata/stored.
type stored struct {
	sample
	lossy    bool // the commit that wrote it couldn't read it back as the same value
	typeName string
	payload  []byte
}

func storedBy(t testing.TB, sys *actor.System, commit string) []stored {
	text, err := os.ReadFile("testdata/stored/" + commit + ".txt")
	require.NoError(t, err)
	all := samples(sys)
	var list []stored
	for line := range strings.Lines(string(text)) {
		words := append(strings.Fields(line), "") // a payload may be empty
		i := slices.IndexFunc(all, func(s sample) bool { return s.name == words[0] })
		require.NotEqual(t, -1, i, "the sample %s is gone", words[0])
		payload, err := hex.DecodeString(words[3])
		require.NoError(t, err)
		list = append(list, stored{all[i], words[1] == "lossy", words[2], payload})
	}
	require.Greater(t, len(list), 200)
	return list
}

// undecidable lists the legacy samples whose bytes are also the current dialect's encoding of another
// value, which is given here. They can only be read with codec.DialectLegacy.
var undecidable = map[string]any{
	"any/uint64":              of[any]{int64(200)},
	"wire-bytes/ambiguous":    of[blob]{blob{2}},
	"wire-and-text/ambiguous": of[serialText]{serialText{'7'}},
}

func TestPayloadsOfRelease01ReadBack(t *testing.T) {
	sys := sampleSystem(t)
	for _, s := range storedBy(t, sys, "ca7c548") {
		if s.lossy {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			reg := codec.NewRegistry()
			if err := s.register(reg); err != nil {
				require.ErrorContains(t, err, "codec.DialectLegacy")
				require.NoError(t, s.register(reg, codec.DialectLegacy))
			}
			got, err := reg.Decode(scopeOf(sys, reg), s.typeName, s.payload)
			require.NoError(t, err)
			if other, ok := undecidable[s.name]; ok {
				require.Equal(t, other, got)
				_, same, err := reg.Encode(scopeOf(sys, reg), nil, other)
				require.NoError(t, err)
				require.Equal(t, s.payload, same)
				got, err = reg.Decode(scopeOf(sys, reg).WithDialect(codec.DialectLegacy), s.typeName, s.payload)
				require.NoError(t, err)
			}
			require.Equal(t, s.value, got)
		})
	}
}

func TestTheLegacyDialectIsTheEncodingOfRelease01(t *testing.T) {
	sys := sampleSystem(t)
	for _, s := range storedBy(t, sys, "ca7c548") {
		if s.lossy {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			reg := codec.NewRegistry()
			require.NoError(t, s.register(reg, codec.DialectLegacy))
			_, payload, err := reg.Encode(scopeOf(sys, reg), []byte{}, s.value)
			require.NoError(t, err)
			require.Equal(t, s.payload, payload)
			got, err := reg.Decode(scopeOf(sys, reg).WithDialect(codec.DialectCurrent), s.typeName, s.payload)
			require.NoError(t, err)
			require.Equal(t, s.value, got, "the option takes precedence over the scope")
			require.NotPanics(t, func() { reg.Schema() })
		})
	}
}

// Equal bytes also prove that all releases since 0.2 read what is written today.
func TestPayloadsSinceRelease02AreReadAndWrittenUnchanged(t *testing.T) {
	sys := sampleSystem(t)
	var all []stored
	for _, release := range []string{"4eae7729", "f84e88ae", "d0304d9a", "80b18fb0", "106eff7b", "f7cd8fd4", "b0a4a272", "62097386", "bbcdf39b", "02d80a11e"} {
		all = append(all, storedBy(t, sys, release)...)
	}
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) {
			for _, opts := range [][]codec.Option{nil, {codec.DialectCurrent}} {
				reg := codec.NewRegistry()
				require.NoError(t, s.register(reg, opts...))
				name, payload, err := reg.Encode(scopeOf(sys, reg), []byte{}, s.value)
				require.NoError(t, err)
				require.Equal(t, s.typeName, name)
				require.Equal(t, s.payload, payload)
				got, err := reg.Decode(scopeOf(sys, reg), name, payload)
				if !s.lossy {
					require.NoError(t, err)
					require.Equal(t, s.value, got)
				}
			}
		})
	}
}

func TestTypesThatRegisterAcceptsAgainSurviveARoundTrip(t *testing.T) {
	sys := sampleSystem(t)
	before := storedBy(t, sys, "4eae7729")
	var names []string
	for _, s := range samples(sys) {
		reg := codec.NewRegistry()
		if s.register(reg) != nil || slices.ContainsFunc(before, func(b stored) bool { return b.name == s.name }) {
			continue
		}
		if name, payload, err := reg.Encode(scopeOf(sys, reg), nil, s.value); err == nil {
			got, err := reg.Decode(scopeOf(sys, reg), name, payload)
			require.NoError(t, err, s.name)
			require.True(t, reflect.DeepEqual(s.value, got), "%s came back as %v", s.name, got)
			names = append(names, s.name)
		}
	}
	require.Subset(t, names, []string{"intern/everywhere", "embedded/inline-with-name"})
}
