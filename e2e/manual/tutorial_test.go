//go:build linux

package manual

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var tutorial = flag.Bool("tutorial", false, "run the commands of the first pages of the docs against the commit HEAD; needs git, bash and curl")

// The tutorials install Troupe as users do, but from a copy of the repository and into an empty module cache.
func TestTutorials(t *testing.T) {
	if !*tutorial {
		t.Skip("takes minutes: pass -tutorial")
	}
	env := installation(t)
	addresses := newAddresses()
	for _, name := range []string{"start/game.md", "start/tutorial.md", "start/first-cluster.md", "start/hello.md"} {
		t.Run(name, func(t *testing.T) {
			p, dir := readPage(t, name, addresses), t.TempDir()
			if !p.generates() {
				p.writeFiles(t, dir)
			}
			p.follow(t, startShell(t, dir, slices.Concat(env, p.env)))
		})
	}
}

// installation returns the environment in which the go command finds HEAD as the latest version.
func installation(t *testing.T) []string {
	const module = "github.com/troupe-go/troupe"
	output := func(command ...string) string {
		out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
		require.NoError(t, err, "%v: %s", command, out)
		return strings.TrimSpace(string(out))
	}
	dir := t.TempDir()
	origin, bin := filepath.Join(dir, "troupe.git"), filepath.Join(dir, "bin")
	output("git", "init", "--quiet", "--bare", "--initial-branch=main", origin)
	output("git", "push", "--quiet", origin, "HEAD:refs/heads/main")
	env := environment()
	return append(env,
		"GOWORK=off", "GOSUMDB=off", "GOPRIVATE="+module, "GOFLAGS="+os.Getenv("GOFLAGS")+" -modcacherw -trimpath -buildvcs=false",
		"GOPROXY=file://"+output("go", "env", "GOMODCACHE")+"/cache/download,"+output("go", "env", "GOPROXY"),
		"GOMODCACHE="+filepath.Join(dir, "modules"), "GOBIN="+bin, "PATH="+bin+":"+os.Getenv("PATH"),
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+origin+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module)
}
