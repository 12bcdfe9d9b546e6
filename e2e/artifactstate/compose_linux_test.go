package artifactstate_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// postgresEntry is an entry point that handles environment variables as the public postgres image does.
const postgresEntry = `#!/bin/sh
set -e
data=${PGDATA:-/var/lib/postgresql/data/cluster}
as=
[ "$(id -u)" != 0 ] || as="setpriv --reuid=postgres --regid=postgres --clear-groups"
if [ ! -d $data ]; then
	mkdir -p $data
	printf %s "$POSTGRES_PASSWORD" > /tmp/password
	chown postgres $data /tmp/password
	$as initdb -D $data -U $POSTGRES_USER --pwfile=/tmp/password -A scram-sha-256
	echo "host all all all scram-sha-256" >> $data/pg_hba.conf
	echo "CREATE DATABASE $POSTGRES_DB" | $as postgres --single -D $data postgres
fi
exec $as postgres -D $data -c listen_addresses=* -c unix_socket_directories=
`

// composeOverride mounts this machine's programs into the substitute images; see standIn.
const composeOverride = `services:
  postgres:
    volumes: &machine ["/usr:/usr:ro", "/bin:/bin:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "/etc/passwd:/etc/passwd:ro", "/etc/group:/etc/group:ro", "/tmp"]
  prometheus:
    volumes: *machine
`

// composeProject runs commands of Compose on Podman.
type composeProject struct {
	*podman
	compose string
	files   []string
	env     []string
}

func (c *composeProject) do(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command(c.compose, append(c.files, args...)...)
	cmd.Env = append(os.Environ(), c.env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "docker-compose %v: %s", args, out)
	return string(out)
}

// standIn builds a substitute image whose entry point starts a program installed on this machine.
func (p *podman) standIn(t *testing.T, name, path, entry string) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "entry"), []byte(entry), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM scratch\nCOPY entry /entry\nENV PATH="+path+":/usr/bin:/bin\nENTRYPOINT [\"/entry\"]\n"), 0o644))
	p.do(t, "build", "--tag="+name, dir)
}

// TestComposeRuns starts everything but Grafana, as docs/operate/containers.md says. The images
// of PostgreSQL and Prometheus are made from the programs of this machine.
func TestComposeRuns(t *testing.T) {
	program := platform(t, "docker-compose", "install Docker Compose 2, from Docker or conda-forge")
	platform(t, "nft", "install nftables")
	platform(t, "prometheus", "install Prometheus")
	servers, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	require.NoError(t, err)
	require.NotEmpty(t, servers, "install Debian's package postgresql")
	if !isolated(t, "") {
		return
	}

	p := newPodman(t)
	p.build(t)
	p.standIn(t, "docker.io/library/postgres:17", servers[0], postgresEntry)
	p.standIn(t, "docker.io/prom/prometheus:v3.5.0", "/usr/bin", "#!/bin/sh\nexec prometheus \"$@\"\n")
	deploy := t.TempDir()
	require.NoError(t, os.CopyFS(deploy, os.DirFS("../../deploy")))
	require.NoError(t, os.WriteFile(filepath.Join(deploy, "cluster-secret"), []byte("0123456789abcdef0123456789abcdef"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(deploy, ".env"), []byte("TROUPE_TOKEN=0123456789abcdef\n"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(deploy, "test.yaml"), []byte(composeOverride), 0o644))
	c := p.newProject(t, program, filepath.Join(deploy, "compose.yaml"), filepath.Join(deploy, "test.yaml"))
	c.up(t, "artifactstate", "endpoint-1", "endpoint-2", "prometheus")

	at := places{http: []string{"127.0.0.1:8082", "127.0.0.1:8083"}}
	for endpoint := range at.http {
		at.awaitUp(t, endpoint, "entity-1:2551", "entity-2:2551", "entity-3:2551", "endpoint-1:2551", "endpoint-2:2551")
	}
	// On a busy machine an endpoint may answer 503, which asks for a retry.
	drill.Until(t, time.Minute, "a change is acknowledged", func() error {
		pair := strings.NewReader(`{"artifactId":1,"userId":"Michael"}`)
		resp, err := http.Post("http://"+at.http[0]+"/artifactState/setArtifactReadByUser", "application/json", pair)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		if resp.StatusCode == http.StatusServiceUnavailable {
			return errors.New(resp.Status)
		}
		require.Equal(t, http.StatusOK, resp.StatusCode)
		return nil
	})
	drill.Until(t, time.Minute, "the other endpoint reads the change", func() error {
		text := fetch(t, "http://"+at.http[1]+"/artifactState/getAllStates?artifactId=1&userId=Michael")
		if !strings.Contains(text, `"artifactRead":`) {
			return errors.New(text)
		}
		require.Contains(t, text, `"artifactRead":true`)
		return nil
	})
	drill.Until(t, time.Minute, "Prometheus measures five nodes", func() error {
		if text := fetch(t, "http://127.0.0.1:9090/api/v1/targets"); strings.Count(text, `"health":"up"`) != 5 {
			return fmt.Errorf("%s", text)
		}
		return nil
	})
	c.do(t, "stop")
	for line := range strings.SplitSeq(p.do(t, "ps", "--all", "--format={{.Names}} exited {{.ExitCode}}"), "\n") {
		require.Contains(t, line, " exited 0") // the nodes have left the cluster
	}
	c.do(t, "down", "--volumes")
}

// newProject starts Podman's API service, through which program, Docker Compose, runs these files.
func (p *podman) newProject(t *testing.T, program string, files ...string) *composeProject {
	t.Helper()
	socket := "unix://" + filepath.Join(servertest.SocketDir(t), "socket")
	service := p.command("system", "service", "--time=0", socket)
	require.NoError(t, service.Start())
	t.Cleanup(func() {
		_ = service.Process.Kill()
		_ = service.Wait()
	})
	c := &composeProject{podman: p, compose: program, env: []string{"DOCKER_HOST=" + socket}}
	for _, file := range files {
		c.files = append(c.files, "--file="+file)
	}
	drill.Until(t, time.Minute, "Podman answers", func() error {
		_, err := os.Stat(strings.TrimPrefix(socket, "unix://"))
		return err
	})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.do(t, "logs"))
		}
	})
	return c
}

// up starts the services. It runs the database's health check itself, because Podman leaves health
// checks to systemd, which may not be running.
func (c *composeProject) up(t *testing.T, project string, services ...string) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	checked := make(chan struct{})
	go func() {
		defer close(checked)
		for ticker := time.NewTicker(time.Second); ctx.Err() == nil; <-ticker.C {
			_ = c.command("healthcheck", "run", project+"-postgres-1").Run()
		}
	}()
	c.do(t, append([]string{"up", "--detach"}, services...)...)
	stop()
	<-checked
}

func fetch(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return string(text)
}
