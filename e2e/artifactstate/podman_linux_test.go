package artifactstate_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/multinode"
)

// podman keeps images and containers in a folder of the test.
type podman struct{ program, dir string }

const imageName = "localhost/artifactstate:dev"

// golang is a substitute for the golang image, so that the test needs no registry. It runs this
// machine's Go.
const golang = `FROM scratch
COPY root /
ENV PATH=/wrapper:/usr/bin:/bin GOPROXY=off GOGC=400 HOME=/
`

// goWrapper is the go command of that image. It uses this machine's caches and build flags, whatever
// the Dockerfile sets, because compiling everything again would take minutes.
const goWrapper = "#!/bin/sh\nGOCACHE=/compiled GOMODCACHE=/modules GOFLAGS=%q exec %q \"$@\"\n"

func newPodman(t *testing.T) *podman {
	t.Helper()
	p := &podman{program: platform(t, "podman", "install Podman 5, from your distribution or conda-forge"), dir: t.TempDir()}
	t.Cleanup(func() {
		p.do(t, "rm", "--all", "--force", "--time=0")
		_ = syscall.Unmount(filepath.Join(p.dir, "root", "overlay"), syscall.MNT_DETACH) // "system reset" would also remove the cache of all builds
	})
	settings := filepath.Join(p.dir, ".config", "containers")
	require.NoError(t, os.MkdirAll(settings, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(settings, "policy.json"), []byte(`{"default":[{"type":"insecureAcceptAnything"}]}`), 0o644))

	names, _ := exec.LookPath("aardvark-dns") // Podman's default folders are searched too
	config := fmt.Appendf(nil, "[network]\nfirewall_driver = \"nftables\"\n[engine]\nhelper_binaries_dir = [%q, {append=true}]\n", filepath.Dir(names))
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "containers.conf"), config, 0o644))
	return p
}

// build builds deploy/Dockerfile.
func (p *podman) build(t *testing.T) {
	t.Helper()
	p.buildGo(t, "--file=../../deploy/Dockerfile", "--tag="+imageName, "--build-arg=VERSION="+firstVersion, "../..")
}

// buildGo runs "podman build" with these arguments, for a Dockerfile that needs the image golang.
func (p *podman) buildGo(t *testing.T, more ...string) {
	t.Helper()
	base := t.TempDir()
	trusted := filepath.Join(base, "root", "etc", "ssl", "certs")
	require.NoError(t, errors.Join(os.MkdirAll(trusted, 0o755), os.Mkdir(filepath.Join(base, "root", "tmp"), 0o755)))
	certificates, err := os.ReadFile("/etc/ssl/certs/ca-certificates.crt")
	require.NoError(t, err, "install ca-certificates")
	require.NoError(t, os.WriteFile(filepath.Join(trusted, "ca-certificates.crt"), certificates, 0o644))
	require.NoError(t, os.MkdirAll(filepath.Join(base, "root", "usr", "share", "zoneinfo"), 0o755))
	goRoot, modules := goEnv(t, "GOROOT"), goEnv(t, "GOMODCACHE")
	require.NoError(t, os.WriteFile(filepath.Join(base, "Dockerfile"), []byte(golang), 0o644))
	writeFile(t, filepath.Join(base, "root", "wrapper", "go"), fmt.Sprintf(goWrapper, goEnv(t, "GOFLAGS"), goRoot+"/bin/go"))
	p.do(t, "build", "--tag=localhost/golang:1.27", base)

	args := []string{"build", "--pull=never", "--network=none", "--volume=" + modules + ":/modules:ro", "--volume=" + goEnv(t, "GOCACHE") + ":/compiled"}
	for _, dir := range []string{"/usr", "/bin", "/lib", "/lib64", goRoot} {
		if _, err := os.Stat(dir); err == nil {
			args = append(args, "--volume="+dir+":"+dir+":ro")
		}
	}
	// Keep the current limits. By default Podman raises them, which even root may not be allowed to do.
	for name, which := range map[string]int{"nofile": syscall.RLIMIT_NOFILE, "nproc": 6} {
		var limit syscall.Rlimit
		require.NoError(t, syscall.Getrlimit(which, &limit))
		args = append(args, fmt.Sprintf("--ulimit=%s=%d:%d", name, int64(limit.Cur), int64(limit.Max)))
	}
	p.do(t, append(args, more...)...)
}

// writeFile writes an executable file, and creates its folder if necessary.
func writeFile(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o755))
}

// output runs a command that must succeed, and returns its standard output.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	require.NoError(t, err, "%v: %s%s", cmd, out, &said)
	return strings.TrimSpace(string(out))
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.Command("go", "env", name).Output()
	require.NoError(t, err)
	return strings.TrimSpace(string(out))
}

// args returns the arguments for a Podman command.
func (p *podman) args(args ...string) []string {
	return append([]string{"--root=" + filepath.Join(p.dir, "root"), "--runroot=" + filepath.Join(p.dir, "run")}, args...)
}

// command returns a Podman command.
func (p *podman) command(args ...string) *exec.Cmd {
	cmd := exec.Command(p.program, p.args(args...)...)
	cmd.Env = append(os.Environ(), "HOME="+p.dir, "CONTAINERS_CONF="+filepath.Join(p.dir, "containers.conf"))
	return cmd
}

// do runs a Podman command and returns its output.
func (p *podman) do(t *testing.T, args ...string) string {
	t.Helper()
	return output(t, p.command(args...))
}

// containers is a cluster of three entity nodes. The first two also serve HTTP.
type containers struct {
	*podman
	places
	limits []string
	nodes  [3]*multinode.Process
}

func (p *podman) startContainers(t *testing.T, limits ...string) *containers {
	t.Helper()
	c := &containers{podman: p, places: newPlaces(t), limits: limits}
	require.NoError(t, os.Chmod(filepath.Dir(c.data), 0o777))
	for node := range c.nodes {
		c.start(t, node)
	}
	for endpoint := range c.http {
		c.awaitUp(t, endpoint, c.listen[:len(c.nodes)]...)
	}
	return c
}

// start runs a container that may write only to the data folder.
func (c *containers) start(t *testing.T, node int) {
	t.Helper()
	name := "node-" + c.listen[node][len("127.0.0.1:"):]
	args := slices.Concat(c.args("run", "--rm", "--name="+name, "--network=host", "--read-only", "--read-only-tmpfs=false", "--cap-drop=all",
		"--volume="+filepath.Dir(c.data)+":/data"), c.limits,
		[]string{imageName, "-node=entity", "-listen=" + c.listen[node], "-seeds=" + strings.Join(c.listen[:len(c.nodes)], ","), "-data=/data/artifactstate.db", "-ask-timeout=20s"})
	if node < len(c.http) {
		args = append(args, "-http="+c.http[node])
	}
	c.nodes[node] = c.processes.Start(name, multinode.Program{Path: c.program, Args: args})
	t.Cleanup(func() { c.do(t, "rm", "--force", "--ignore", "--time=0", name) })
}

// stop stops a container as an orchestrator does: SIGTERM, and after a minute SIGKILL.
func (c *containers) stop(t *testing.T, node int) {
	t.Helper()
	c.do(t, "stop", "--time=60", c.nodes[node].Name())
	awaitExit(t, c.nodes[node], time.Minute, exitLeft)
	require.Contains(t, c.nodes[node].Output(), "left")
}

// TestImage builds the image, and runs clusters of it.
func TestImage(t *testing.T) {
	p := newPodman(t)
	p.build(t)
	t.Run("a container is replaced under load", func(t *testing.T) {
		t.Parallel()
		c := p.startContainers(t)
		require.Equal(t, "USER\n65532", c.do(t, "top", c.nodes[0].Name(), "user"))
		w := drive(t, c.places, patientLoad)
		w.awaitSpread(t, time.Time{}, c.listen[:3]...)
		c.stop(t, 1)
		c.start(t, 1)
		began := time.Now()
		c.awaitUp(t, 0, c.listen[:3]...)
		w.awaitSpread(t, began, c.listen[:3]...)
		r := w.verdict(t)
		report(t, "containers", r)
		require.Zero(t, r.Failed(), "%v", r.Errors)
		for node := range c.nodes {
			c.stop(t, node)
		}
	})
	t.Run("a fifth of a processor and 64 MiB", func(t *testing.T) {
		t.Parallel()
		c := p.startContainers(t, "--cpus=0.2", "--memory=64m", "--memory-swap=64m", "--env=GOMAXPROCS=1", "--env=GOMEMLIMIT=58MiB")
		c.holdsLoad(t, "limits")
		c.stop(t, 2)
	})
}
