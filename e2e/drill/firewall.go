package drill

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/netns"
)

// networkVariable is the environment variable in which RerunInPrivateNetwork passes the identity of
// the new network namespace to its child process.
const networkVariable = "DRILL_PRIVATE_NETWORK"

// InPrivateNetwork reports whether this process runs in a network namespace created by
// [RerunInPrivateNetwork], where it may safely change firewall rules.
func InPrivateNetwork() bool {
	own, err := os.Readlink("/proc/thread-self/ns/net")
	return err == nil && own == os.Getenv(networkVariable)
}

// RerunInPrivateNetwork runs the current test again in a child process that has its own network
// namespace and the extra environment variables env. It returns an error, and runs nothing, if
// network namespaces or nft are unavailable.
func RerunInPrivateNetwork(t *testing.T, env ...string) error {
	if _, err := exec.LookPath("nft"); err != nil {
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
		// Don't pass on the remaining test.* flags: they select tests, or name files that belong to
		// this process.
		if !strings.HasPrefix(f.Name, "test.") || slices.Contains([]string{"test.timeout", "test.artifacts", "test.outputdir"}, f.Name) {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = slices.Concat(os.Environ(), env, []string{networkVariable + "=" + name})
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	require.NoError(t, space.Do(cmd.Run))
	return nil
}

// NFT runs an nftables script and returns its output. It fails the test unless [InPrivateNetwork]
// is true.
func NFT(t *testing.T, script string) string {
	require.True(t, InPrivateNetwork(), "the firewall of the machine must stay as it is")
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}
