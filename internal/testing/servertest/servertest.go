package servertest

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/troupe-go/troupe/internal/testing/ports"
)

// Missing skips the test because program isn't installed, or fails it if the environment has
// CI=true. The message includes install, the shell command that installs the program. The
// testreport tool collects these commands from the test output.
func Missing(t testing.TB, program, install string) {
	t.Helper()
	text := fmt.Sprintf("%s is missing; to install it, run: %s", program, install)
	if os.Getenv("CI") == "true" {
		t.Fatal(text)
	} else {
		t.Skip(text)
	}
}

// Debian returns the command that installs packages on Debian and Ubuntu.
func Debian(packages string) string { return "sudo apt-get install " + packages }

// Program returns the path of the executable name. If it isn't in PATH, Program calls [Missing] and
// suggests installing the Debian package named by debian.
func Program(t testing.TB, name, debian string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, name, Debian(debian))
	}
	return path
}

// Listen listens on a loopback port that stays reserved until the process ends, so that a server can
// bind the port after the listener is closed.
func Listen() (net.Listener, error) {
	port, _, err := ports.Reserve()
	if err != nil {
		return nil, err
	}
	return net.Listen("tcp", ports.Addr(port))
}

type server struct {
	cmd   *exec.Cmd
	trust *tls.Config // client TLS settings for health checks; nil for plain HTTP
	log   string      // path of the file that receives the server's output
	ended <-chan struct{}
}

// serve starts program in the background, with its output in a log file, and kills it when the test
// ends. It doesn't wait for the server to be ready.
func serve(t testing.TB, program string, args ...string) *server {
	t.Helper()
	s := &server{cmd: exec.Command(program, args...), log: filepath.Join(t.TempDir(), "log")}
	log, err := os.Create(s.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	s.cmd.Stdout, s.cmd.Stderr = log, log
	if s.ended, err = Run(s.cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.kill)
	return s
}

func (s *server) kill() {
	_ = s.cmd.Process.Kill()
	<-s.ended
}

// healthy waits until url responds with status 200. Otherwise it fails the test and prints the
// server's log.
func (s *server) healthy(t testing.TB, url string) {
	t.Helper()
	if !awaitOK(url, s.trust, s.ended) {
		text, _ := os.ReadFile(s.log)
		t.Fatalf("%s doesn't answer at %s:\n%s", s.cmd.Path, url, text)
	}
}

// awaitOK polls url until it responds with status 200. It returns false if the server exits first,
// which closes ended, or if a minute passes.
func awaitOK(url string, trust *tls.Config, ended <-chan struct{}) bool {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: trust}, Timeout: time.Second}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		if answer, err := client.Get(url); err == nil {
			_ = answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				return true
			}
		}
		select {
		case <-ended:
			return false
		case <-time.After(50 * time.Millisecond):
		}
	}
	return false
}

// SocketDir returns a temporary folder for Unix sockets, which is removed when the test ends. Use it
// instead of t.TempDir, whose path can exceed the limit of about 100 bytes for the path of a socket.
func SocketDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp(ShortTempDir(), "troupe")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// ShortTempDir returns os.TempDir, or /tmp if that path leaves too little room for the name of a Unix
// socket. Pass it as TMPDIR to a program that creates sockets there.
func ShortTempDir() string {
	if dir := os.TempDir(); len(dir) <= 20 || runtime.GOOS == "windows" {
		return dir
	}
	return "/tmp"
}
