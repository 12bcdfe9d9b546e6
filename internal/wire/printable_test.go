package wire_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/wire"
)

func TestPrintableEscapesControlCharactersAndTruncatesLongText(t *testing.T) {
	require.Equal(t, `a\nb\x1b[31m"`, wire.Printable("a\nb\x1b[31m\""))
	require.Equal(t, strings.Repeat("x", 128)+"…", wire.Printable(strings.Repeat("x", 5000)))
}
