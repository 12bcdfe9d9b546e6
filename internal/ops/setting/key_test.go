package setting

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestKeyConvertsAFieldNameToLowerCamelCase(t *testing.T) {
	for field, want := range map[string]string{
		"Every": "every", "AskTimeout": "askTimeout", "TLS": "tls", "TLSFiles": "tlsFiles", "PodIP": "podIP", "": "",
	} {
		require.Equal(t, want, Key(field))
	}
}
