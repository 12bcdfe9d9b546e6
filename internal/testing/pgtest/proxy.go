package pgtest

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// Proxy starts a [Pooler] in front of a database, and returns the URL through it.
func Proxy(t testing.TB, database string) string {
	t.Helper()
	return StartPooler(t, database).URL()
}

// Pooler is PgBouncer. It shares a few connections among all clients, and lends one for each transaction.
type Pooler struct {
	config, url string
	port, size  int
	settings    []string
	process     *os.Process
}

// StartPooler starts PgBouncer with two connections in front of a database, until the test ends. Without PgBouncer the test is
// skipped; with CI=true it fails.
func StartPooler(t testing.TB, database string) *Pooler {
	t.Helper()
	return StartPoolerOfSize(t, database, 2)
}

// StartPoolerOfSize is [StartPooler] with some number of connections, and with settings such as "max_client_conn = 5".
func StartPoolerOfSize(t testing.TB, database string, size int, settings ...string) *Pooler {
	t.Helper()
	program := servertest.Program(t, "pgbouncer", "pgbouncer")
	as, err := ordinary()
	if err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(database)
	if err != nil {
		t.Fatal(err)
	}
	port, err := freePort()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "pgtest")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	u.Host = fmt.Sprintf("127.0.0.1:%d", port)
	p := &Pooler{config: filepath.Join(dir, "proxy.ini"), url: u.String(), port: port, size: size, settings: settings}
	p.configure(t, database)
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := as.command(program, "--quiet", p.config)
	ended, err := servertest.Run(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
	})
	if !answers(port, ended) {
		t.Fatal("PgBouncer accepts no connections")
	}
	p.process = cmd.Process
	return p
}

// URL returns the URL of the database through the pooler.
func (p *Pooler) URL() string { return p.url }

// Redirect changes the configuration to the server of another database, and has the pooler reload it.
func (p *Pooler) Redirect(t testing.TB, database string) {
	t.Helper()
	p.configure(t, database)
	if err := p.process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
}

func (p *Pooler) configure(t testing.TB, database string) {
	t.Helper()
	u, err := url.Parse(database)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(`[databases]
* = host=%s port=%s user=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = %d
max_client_conn = 500
server_login_retry = 1
%s
`, u.Hostname(), u.Port(), u.User.Username(), p.port, p.size, strings.Join(p.settings, "\n"))
	if err := os.WriteFile(p.config, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
