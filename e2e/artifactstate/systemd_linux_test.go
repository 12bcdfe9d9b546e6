package artifactstate_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// machineFiles lists the files outside /usr that a machine needs to run systemd.
var machineFiles = map[string]string{
	"Dockerfile": `FROM scratch
COPY root /
ENV PATH=/usr/sbin:/usr/bin
ENTRYPOINT ["/usr/lib/systemd/systemd", "--unit=basic.target"]
`,
	"root/etc/machine-id":                   "0123456789abcdef0123456789abcdef\n",
	"root/etc/passwd":                       "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/usr/sbin/nologin\n",
	"root/etc/group":                        "root:x:0:\nnogroup:x:65534:\n",
	"root/etc/nsswitch.conf":                "passwd: files systemd\ngroup: files systemd\nhosts: files dns\n",
	"root/etc/artifactstate/cluster-secret": "0123456789abcdef0123456789abcdef",
	"root/usr/.keep":                        "",
	"root/tmp/.keep":                        "",
	"root/var/log/.keep":                    "",
	"root/run/.keep":                        "",
}

// TestSystemdRuns starts the unit with systemd as process 1 of a container, kills the node and
// stops it.
func TestSystemdRuns(t *testing.T) {
	platform(t, "systemd-analyze", "install systemd")
	if !isolated(t, "", firstVersion) {
		return
	}
	p, dir := newPodman(t), t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	for name, text := range machineFiles {
		write(name, text)
	}
	for _, name := range []string{"bin", "sbin", "lib", "lib64"} {
		require.NoError(t, os.Symlink("usr/"+name, filepath.Join(dir, "root", name)))
	}
	database, err := url.Parse(pgtest.Database(t))
	require.NoError(t, err)
	write("root/etc/artifactstate/node.env", fmt.Sprintf("ADDRESS=127.0.0.1\nSEEDS=127.0.0.1:2551\nPGHOST=%s\nPGPORT=%s\nPGUSER=%s\nPGDATABASE=%s\nPGPASSWORD=none\n",
		database.Hostname(), database.Port(), database.User.Username(), strings.TrimPrefix(database.Path, "/")))
	write("root/etc/systemd/system/artifactstate.service", readDeploy(t, "artifactstate.service"))
	binary, err := os.ReadFile(program(t, firstVersion))
	require.NoError(t, err)
	write("local/bin/artifactstate", string(binary))
	require.NoError(t, os.Chmod(filepath.Join(dir, "local/bin/artifactstate"), 0o755))

	p.do(t, "build", "--tag=localhost/machine", dir)
	p.do(t, "run", "--detach", "--name=machine", "--systemd=always", "--privileged", "--network=host",
		"--volume=/usr:/usr:ro", "--volume="+filepath.Join(dir, "local")+":/usr/local:ro", "localhost/machine")
	systemctl := func(args ...string) string {
		return p.do(t, append([]string{"exec", "machine", "systemctl"}, args...)...)
	}
	drill.Until(t, 30*time.Second, "systemd has started", func() error {
		return p.command("exec", "machine", "systemctl", "is-active", "basic.target").Run()
	})
	p.do(t, "exec", "machine", "mount", "--make-rshared", "/") // as on a real machine; units get no credentials otherwise
	systemctl("start", "artifactstate")
	node := places{http: []string{"127.0.0.1:8082"}}
	node.awaitUp(t, 0, "127.0.0.1:2551")

	before := node.incarnations(t)
	systemctl("kill", "--signal=KILL", "artifactstate")
	drill.Until(t, 30*time.Second, "a new process", func() error {
		members, err := node.members(0)
		if err == nil && members[0].Incarnation == before[members[0].Address] {
			err = fmt.Errorf("%+v", members)
		}
		return err
	})
	systemctl("stop", "artifactstate")
	require.Equal(t, "Result=success\nExecMainStatus=0", systemctl("show", "--property=Result,ExecMainStatus", "artifactstate"))
	require.Contains(t, p.do(t, "exec", "machine", "journalctl", "--unit=artifactstate", "--output=cat"), "this node has left the cluster")
}
