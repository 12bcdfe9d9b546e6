package base_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/secret"
)

func TestNumbersRepeatOnlyForTheSameSeedAndPurpose(t *testing.T) {
	first := func(seed uint64, purpose string) uint64 { return secret.Numbers(seed, purpose).Uint64() }
	require.Equal(t, first(1, "a"), first(1, "a"))
	require.NotEqual(t, first(1, "a"), first(2, "a"))
	require.NotEqual(t, first(1, "a"), first(1, "b"))
	require.NotEqual(t, first(0, "a"), first(0, "a"))
}
