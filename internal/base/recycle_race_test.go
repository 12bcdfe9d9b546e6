//go:build race

package base_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/recycle"
)

func TestARaceBuildOverwritesAllOfARecycledBuffer(t *testing.T) {
	b := make([]byte, 5000)
	recycle.Put(b[:10])
	require.Equal(t, -1, bytes.IndexByte(b, 0))
}
