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

	"github.com/troupe-go/troupe/examples/artifactstate/internal/artifact"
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
	token := cmp.Or(launch.Token(o.settings.Settings), rand.Text())
	err = launch.New(launch.Config{
		Binary: binary,
		Env:    append(os.Environ(), tokenVariable+"="+token),
		Nodes:  nodes,
		// The endpoints leave first, so that no request finds its entity gone. Then the
		// entity nodes leave, the oldest last, because the coordinator on it would
		// otherwise have to move.
		LeaveOrder: [][]string{{"endpoint-1", "endpoint-2"}, {"entity-3"}, {"entity-2"}, {"entity-1"}},
		Out:        stdout,
		// The launcher's default, plus the time that the settings allow the endpoints for their last
		// requests, and each of the four groups for its stop.
		LeaveWithin: 13*time.Second + o.drain + o.settings.HTTP.Grace + 4*o.settings.System.StopBudget,
		Color:       color,
		Formed: func(w io.Writer, took time.Duration, members []launch.Member) {
			writeWelcome(w, nodes, data, took, members)
			if o.dashboard != "" {
				writeWatching(w, o, token)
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
	// applies -take-over-from, which the nodes don't receive.
	store, err := node.OpenData(context.Background(), node.Config{Seeds: o.seeds, Data: data, TakeOverFrom: o.takeOverFrom, Settings: o.settings.Settings})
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
		// The empty flag overrides store.takeOverFrom in the inherited environment, because a
		// restarted node must not take the data over again.
		args := []string{"-data", data, "-take-over-from=", fmt.Sprintf("-verify-reads=%t", o.verifyReads)}
		if i >= 3 {
			n = launch.Node{Name: fmt.Sprintf("endpoint-%d", i-2), Role: roleEndpoint, Listen: listen, HTTP: o.http[i-3]}
			args = []string{"-http", n.HTTP, "-ask-timeout", o.askTimeout.String(), "-drain", o.drain.String()}
		}
		dashboard := "none" // overrides management.listen in the inherited environment
		switch {
		case i == 3 && o.dashboard != "":
			dashboard = o.dashboard
		case i == 4 && o.hasSpareDashboard():
			dashboard = "127.0.0.1:0"
		}
		args = append(args, "-dashboard", dashboard)
		if o.proofOfDeath != nil {
			args = append(args, fmt.Sprint("-proof-of-death=", *o.proofOfDeath))
		}
		n.Args = append([]string{"-node", n.Role, "-name", n.Name, "-listen", listen, "-seeds", strings.Join(o.seeds, ","), "-log", o.level,
			"-supervised"}, append(args, o.trust.args()...)...)
		nodes = append(nodes, n)
	}
	return nodes
}

// hasSpareDashboard reports whether the second endpoint serves a dashboard too, on any free port. The
// first dashboard links to it if its own node dies. A dashboard that other machines can reach gets no
// spare, because nobody expects a further open port. Two nodes can't share an advertised address or a
// socket either.
func (o options) hasSpareDashboard() bool {
	m := o.settings.Management
	return strings.HasPrefix(o.dashboard, "127.0.0.1:") && m.Advertise == "" && m.Socket == ""
}

// samplePair is the pair of user and artifact in the commands that the launcher prints.
var samplePair = artifact.Pair{User: "Michael", Artifact: 1}

// writeWelcome prints the running nodes and some sample commands for a new user.
func writeWelcome(w io.Writer, nodes []launch.Node, data string, took time.Duration, members []launch.Member) {
	first, second := "http://"+nodes[3].HTTP, "http://"+nodes[4].HTTP
	fmt.Fprintf(w, "\nThe cluster formed in %.1f s.\n\n", took.Seconds())
	_ = launch.WriteTable(w, nodes, members) // w never fails
	fmt.Fprintf(w, "\n  data in %s (remove it to begin with nothing)\n", node.DataName(data))
	fmt.Fprintf(w, "\nTo try it:\n\n")
	body := fmt.Sprintf(`'{"artifactId":%d,"userId":%q}'`, samplePair.Artifact, samplePair.User)
	for _, route := range []string{"setArtifactReadByUser", "setArtifactAddedToUserFeed", "isArtifactReadByUser", "isArtifactInUserFeed",
		"setArtifactRemovedFromUserFeed"} {
		fmt.Fprintf(w, "  curl -H 'Content-Type: application/json' -d %s %s/artifactState/%s\n", body, first, route)
	}
	fmt.Fprintf(w, "  curl '%s/artifactState/getAllStates?artifactId=%d&userId=%s'\n", second, samplePair.Artifact, samplePair.User)
	fmt.Fprintf(w, "  curl %s/members\n", second)
	fmt.Fprintf(w, "  curl %s/stats\n", second)
	fmt.Fprintf(w, "\nTo drive it (in another terminal):\n\n"+
		"  go run ./examples/artifactstate/load -users 1000 -duration 60s -targets %s,%s\n\n", first, second)
}

// writeWatching prints how to watch the cluster, and how to look up the entity that the commands of
// writeWelcome create.
func writeWatching(w io.Writer, o options, token string) {
	site, server := "http://"+o.dashboard, o.dashboard
	if o.settings.Management.TLS != nil {
		site = "https://" + o.dashboard
		server = site
	}
	command := fmt.Sprintf("TROUPE_NODE=%s %s=%s go run ./cmd/troupe", server, tokenVariable, token)
	fmt.Fprintf(w, "To watch it, open %s/ and type the token %s\n", site, token)
	fmt.Fprintf(w, "or, in a shell: %s top\n\n", command)
	id := samplePair.ID()
	fmt.Fprintf(w, "The curl commands above create the entity with the id %s. To look it up:\n\n", id)
	fmt.Fprintf(w, "  %s/dashboard/#entity?type=%s&id=%s\n", site, node.EntityType, id)
	fmt.Fprintf(w, "  %s entity show %s %s\n\n", command, node.EntityType, id)
}
