package multinode_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestAProcessReportsItsOutputAndExitCode(t *testing.T) {
	t.Parallel()
	c := multinode.New(t, multinode.Config{})
	c.Setenv("COLOR", "red")
	c.Setenv("COLOR", "blue", "b")
	a, b := c.Start("a", multinode.Self("print")), c.Start("b", multinode.Self("print"))
	require.Equal(t, 3, a.Wait())
	require.Equal(t, "red", a.Line(`one (\w+)`))
	require.Equal(t, "two", a.Line(`.*`), "it continues after the last match")
	require.Equal(t, "three", a.Line(`.*`), "the last line has no line break")
	require.Equal(t, "7", a.ErrLine(`warning (\d)`))
	require.Contains(t, a.Output(), "warning 7\n")
	require.Equal(t, "blue", b.Line(`one (\w+)`))
	a.Signal(os.Kill) // a process that has exited ignores the signal

	var own strings.Builder
	p := c.Start("a", multinode.Program{Args: []string{"print"}, Env: []string{"COLOR=green"}, Stdout: &own})
	p.Wait()
	require.Equal(t, "one green\ntwo\r\nthree", own.String())
	require.Equal(t, "warning 7\n", p.Output())
}

func TestAFrozenNodeDoesNothingUntilItIsResumed(t *testing.T) {
	onEachNetwork(t, func(t *testing.T, p peers) {
		p.connect("b", "a")
		p.Freeze("a")
		p.tell("b", "send", "a", "meanwhile")
		p.lacks("a", "meanwhile")
		p.Resume("a")
		p.Process("a").Line("got meanwhile")
		p.Freeze("c")
		require.Equal(t, -1, p.Terminate("c"), "a frozen process gets the signal too")
	})
}

func TestTwoVersionsOfAProgramTakeTurnsAtOneAddress(t *testing.T) {
	short.Skip(t, "it runs the compiler")
	t.Parallel()
	c := multinode.New(t, multinode.Config{Roles: []string{"a"}})
	for _, version := range []string{"1.0", "2.0"} {
		path := multinode.Build(t, ".", "-C", "testdata/version", "-ldflags=-s -X main.version="+version)
		require.Equal(t, version+" at "+c.Addr("a"), c.Start("a", multinode.Program{Path: path}).Line(".*"))
		c.Restart("a")
		require.Equal(t, version+" at "+c.Addr("a"), c.Process("a").Line(".*"))
		c.Kill("a")
	}
}

func TestAServiceOfPackageTroupeNeedsNoArguments(t *testing.T) {
	t.Parallel()
	roles := []string{"a", "b"}
	c := multinode.New(t, multinode.Config{Roles: roles, Namespaces: true})
	for _, role := range roles {
		c.Start(role, multinode.Self("service"))
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	answers := func(url, want string) {
		testkit.Eventually(t, time.Minute, func() error {
			response, err := client.Get("http://" + url)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
				return fmt.Errorf("%s: %s: %s", url, response.Status, body)
			}
			return nil
		})
	}
	for _, role := range roles {
		answers(c.Port(role, "http"), c.Addr(role)+" among 2")
		answers(c.Port(role, "management")+"/ready", "")
	}
	require.Zero(t, c.Terminate("b"))
	answers(c.Port("a", "http"), "among 1")
}
