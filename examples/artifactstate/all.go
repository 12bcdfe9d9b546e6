package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/mattn/go-colorable"
	"github.com/mattn/go-isatty"

	"github.com/troupe-go/troupe/examples/artifactstate/internal/node"
	"github.com/troupe-go/troupe/examples/internal/launch"
)

// runAll runs the launcher, which starts all five nodes as child processes. It returns the exit
// code.
func runAll(o options, stdout, stderr io.Writer) int {
	data, err := o.data, error(nil)
	if !node.IsDatabase(data) {
		data, err = filepath.Abs(data)
	}
	if err == nil {
		err = checkAll(o, data)
	}
	if err != nil {
		fmt.Fprintln(stderr, "artifactstate:", err)
		return launch.ExitConfig
	}
	binary, err := os.Executable()
	if err != nil {
		fmt.Fprintln(stderr, "artifactstate: can't find the own program to start it five times:", err)
		return launch.ExitConfig
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// Restore the default signal handling soon after the first interrupt, so that a second one
	// kills the launcher. The nodes then see their standard input close, and leave the cluster.
	context.AfterFunc(ctx, func() { time.AfterFunc(time.Second/2, stop) })

	color := stdout == os.Stdout && isatty.IsTerminal(os.Stdout.Fd())
	if color {
		stdout = colorable.NewColorableStdout() // a Windows console may not understand escape sequences
	}
	nodes := nodesOf(o, data)
	token := cmp.Or(os.Getenv(tokenVariable), rand.Text())
	err = launch.New(launch.Config{
		Binary: binary,
		Env:    append(os.Environ(), tokenVariable+"="+token),
		Nodes:  nodes,
		// The endpoints leave first, so that no request finds its entity gone. Then the
		// entity nodes leave, the oldest last, because the coordinator on it would
		// otherwise have to move.
		LeaveOrder: [][]string{{"endpoint-1", "endpoint-2"}, {"entity-3"}, {"entity-2"}, {"entity-1"}},
		Out:        stdout,
		// The launcher's default, plus the time that the endpoints spend draining.
		LeaveWithin: 13*time.Second + o.drain,
		Color:       color,
		Formed: func(w io.Writer, took time.Duration, members []launch.Member) {
			writeWelcome(w, nodes, data, took, members)
			if o.dashboard != "" {
				fmt.Fprintf(w, "To watch it, open http://%s/ and type the token %s\n", o.dashboard, token)
				fmt.Fprintf(w, "or, in a shell: TROUPE_NODE=%s TROUPE_TOKEN=%s go run ./cmd/troupe top\n\n", o.dashboard, token)
			}
			fmt.Fprintf(w, "Ctrl-C makes all of them leave.\n\n")
		},
	}).Run(ctx)
	if err != nil {
		fmt.Fprintln(stderr, "artifactstate:", err)
		return launch.ExitConfig
	}
	return launch.ExitLeft
}

// checkAll checks the ports of all five nodes, and the file or database named by data, before any
// node starts. It also prepares the store.
func checkAll(o options, data string) error {
	var errs []error
	for _, a := range o.listen {
		errs = append(errs, launch.CheckListen(a, "-listen"))
	}
	for _, a := range o.http {
		errs = append(errs, launch.CheckListen(a, "-http"))
	}
	if o.dashboard != "" {
		errs = append(errs, launch.CheckListen(o.dashboard, "-dashboard"))
	}
	if !node.IsDatabase(data) {
		errs = append(errs, launch.CheckFile(data, "-data"))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	// Opening the store creates its tables, before three processes try to do so at once. It also
	// applies -take-over-from. The nodes don't receive that flag, because a restarted node must not
	// take the data over again.
	store, err := node.OpenData(context.Background(), data, o.seeds[0], o.takeOverFrom)
	if err != nil {
		return fmt.Errorf("%w; choose another place with -data", err)
	}
	return store.Close()
}

// nodesOf returns the names and command lines of the three entity nodes, followed by those of the
// two endpoints.
func nodesOf(o options, data string) []launch.Node {
	var nodes []launch.Node
	for i, listen := range o.listen {
		n := launch.Node{Name: fmt.Sprintf("entity-%d", i+1), Role: roleEntity, Listen: listen}
		args := []string{"-data", data, fmt.Sprintf("-verify-reads=%t", o.verifyReads)}
		if i >= 3 {
			n = launch.Node{Name: fmt.Sprintf("endpoint-%d", i-2), Role: roleEndpoint, Listen: listen, HTTP: o.http[i-3]}
			args = []string{"-http", n.HTTP, "-ask-timeout", o.askTimeout.String(), "-drain", o.drain.String()}
		}
		if i == 3 && o.dashboard != "" {
			args = append(args, "-dashboard", o.dashboard)
		}
		if o.proofOfDeath != nil {
			args = append(args, fmt.Sprint("-proof-of-death=", *o.proofOfDeath))
		}
		n.Args = append([]string{"-node", n.Role, "-name", n.Name, "-listen", listen, "-seeds", strings.Join(o.seeds, ","), "-log", o.level,
			"-supervised"}, append(args, o.trust.args()...)...)
		nodes = append(nodes, n)
	}
	return nodes
}

// writeWelcome prints the running nodes and some sample commands for a new user.
func writeWelcome(w io.Writer, nodes []launch.Node, data string, took time.Duration, members []launch.Member) {
	first, second := "http://"+nodes[3].HTTP, "http://"+nodes[4].HTTP
	fmt.Fprintf(w, "\nThe cluster formed in %.1f s.\n\n", took.Seconds())
	_ = launch.WriteTable(w, nodes, members) // w never fails
	fmt.Fprintf(w, "\n  data in %s (remove it to begin with nothing)\n", node.DataName(data))
	fmt.Fprintf(w, "\nTo try it:\n\n")
	const body = `'{"artifactId":1,"userId":"Michael"}'`
	for _, route := range []string{"setArtifactReadByUser", "setArtifactAddedToUserFeed", "isArtifactReadByUser", "isArtifactInUserFeed",
		"setArtifactRemovedFromUserFeed"} {
		fmt.Fprintf(w, "  curl -H 'Content-Type: application/json' -d %s %s/artifactState/%s\n", body, first, route)
	}
	fmt.Fprintf(w, "  curl '%s/artifactState/getAllStates?artifactId=1&userId=Michael'\n", second)
	fmt.Fprintf(w, "  curl %s/members\n", second)
	fmt.Fprintf(w, "  curl %s/stats\n", second)
	fmt.Fprintf(w, "\nTo drive it (in another terminal):\n\n"+
		"  go run ./examples/artifactstate/load -users 1000 -duration 60s -targets %s,%s\n\n", first, second)
}
