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

// networkVariable names the network namespace that RerunInPrivateNetwork has created for this process.
const networkVariable = "DRILL_PRIVATE_NETWORK"

// InPrivateNetwork reports whether this process may change the rules of the firewall.
func InPrivateNetwork() bool {
	own, err := os.Readlink("/proc/thread-self/ns/net")
	return err == nil && own == os.Getenv(networkVariable)
}

// RerunInPrivateNetwork runs the test in another process, which has a network namespace of its own, and further variables.
// It returns an error, and runs nothing, if this machine lacks namespaces or nft.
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
		// The other flags of go test select tests, or name files of this process.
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

// NFT runs a script of nftables in the private network, and returns the output.
func NFT(t *testing.T, script string) string {
	require.True(t, InPrivateNetwork(), "the firewall of the machine must stay as it is")
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}
