package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(m, main) }

func TestTwoProcessesExchangeChatLinesWithAndWithoutTLS(t *testing.T) {
	ca, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(ca))
	require.NoError(t, dir.Show(ca.Issue()))
	cert, key, authorities := dir.Files()
	for title, more := range map[string][]string{"plain": nil, "TLS": {"-tls", cert + "," + key + "," + authorities}} {
		t.Run(title, func(t *testing.T) {
			const next = ".*"
			typeIn := func(p *multinode.Process, text string) {
				_, err := fmt.Fprintln(p.Stdin(), text)
				require.NoError(t, err)
			}
			nodes := multinode.New(t, multinode.Config{})
			ada := nodes.Start("ada", multinode.Self(append([]string{"-name", "ada"}, more...)...))
			addr, ok := strings.CutPrefix(ada.Line(next), "listening at ")
			require.True(t, ok)
			bert := nodes.Start("bert", multinode.Self(append([]string{"-name", "bert", "-peer", addr}, more...)...))
			require.Contains(t, bert.Line(next), "listening at ")
			require.Equal(t, `* "bert" is here`, ada.Line(next))
			require.Equal(t, `* "ada" is here`, bert.Line(next))
			typeIn(ada, "hello, there")
			require.Equal(t, `"ada": "hello, there"`, bert.Line(next))
			typeIn(bert, "\x1b[31mhello")
			require.Equal(t, `"bert": "\x1b[31mhello"`, ada.Line(next))
			require.NoError(t, bert.Stdin().Close())
			require.Equal(t, `* "bert" has left`, ada.Line(next))
			require.Zero(t, bert.Wait())
			require.NoError(t, ada.Stdin().Close())
		})
	}
}
