package bank_test

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/netns"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// networkVariable names the network namespace that rerunInPrivateNetwork has created for this process.
const networkVariable = "BANK_PRIVATE_NETWORK"

// inPrivateNetwork reports whether this process may change the rules of the firewall.
func inPrivateNetwork() bool {
	own, err := os.Readlink("/proc/thread-self/ns/net")
	return err == nil && own == os.Getenv(networkVariable)
}

// rerunInPrivateNetwork runs the test in another process, which has a network namespace and a PostgreSQL server of its own.
// It returns an error, and runs nothing, if this machine can't provide them.
func rerunInPrivateNetwork(t *testing.T) error {
	if _, err := exec.LookPath("nft"); err != nil {
		return err
	}
	if err := pgtest.CanStart(); err != nil {
		return err
	}
	space, err := netns.New()
	if err != nil {
		return err
	}
	defer space.Close()
	name, err := os.Readlink(space.Path())
	if err != nil {
		return err
	}
	args := []string{"-test.v", "-test.run=^" + t.Name() + "$"}
	flag.Visit(func(f *flag.Flag) {
		// The other flags of go test select tests, or name files of this process.
		if !strings.HasPrefix(f.Name, "test.") || slices.Contains([]string{"test.timeout", "test.artifacts", "test.outputdir"}, f.Name) {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), networkVariable+"="+name, "TROUPE_POSTGRES=")
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	require.NoError(t, space.Do(cmd.Run))
	return nil
}

// reject has the firewall reject the packets to and from a listener, with an answer such as "tcp reset". It returns the repair,
// which fails the test if no packet was rejected.
func reject(t *testing.T, listener, answer string) (repair func()) {
	_, port, err := net.SplitHostPort(listener)
	require.NoError(t, err)
	nft(t, fmt.Sprintf(`
		add table ip drill
		add counter ip drill rejected
		add chain ip drill input { type filter hook input priority 0; }
		add rule ip drill input tcp flags & rst == rst accept
		add rule ip drill input tcp dport %[1]s counter name rejected reject with %[2]s
		add rule ip drill input tcp sport %[1]s counter name rejected reject with %[2]s
	`, port, answer))
	return func() {
		require.Regexp(t, `packets [1-9]`, nft(t, "list counter ip drill rejected\n"))
		nft(t, "delete table ip drill\n")
	}
}

func nft(t *testing.T, script string) string {
	require.True(t, inPrivateNetwork(), "the firewall of the machine must stay as it is")
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}
