package main

import (
	"flag"
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "connect the clients and gateways of the newest release; needs the git history")

// A client imports, asks, publishes and subscribes, learns the other gateways, and fails over while
// one of them is unreachable. Gateways also refuse it, before they have joined and when they are full.
func TestClientsAndGatewaysOfTheReleaseWorkWithNewOnes(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released, working := baseline.Released(t).BuildCopy(t, ""), baseline.Working(t).Build(t, "e2e/upgrade/clients", "")

	t.Run("an old client and new gateways", func(t *testing.T) { failOver(newSite(t, working, released)) })
	t.Run("a new client and old gateways", func(t *testing.T) { failOver(newSite(t, released, working)) })
}

func failOver(s *site) {
	b := s.startNode("b")
	first := s.startClient("first", "b")
	first.Line("client.Refused .*AcceptBeforeJoin")
	s.startNode("a") // the seed
	c := s.startNode("c")
	first.Line(`client.ContactsChanged \{\[\S+ \S+ \S+\]\}`)
	s.work(first, "b")

	c.Kill()
	s.command(b, "await an unreachable node")
	s.work(first, "b")
	second := s.startClient("second", "b")
	require.Contains(s.t, second.Line(`client.ContactsChanged .*`), s.gates["c"])
	second.Line("client.Refused .*takes no more")
	s.work(second, "a")
	s.command(second, "close")

	s.command(b, "close")
	first.Line("client.Connected .*" + regexp.QuoteMeta(s.gates["a"]))
	s.work(first, "a")
	s.command(first, "close") // fails if a tell was lost
}

// site starts nodes with one program, and clients with another.
type site struct {
	t              *testing.T
	kit            *multinode.Cluster
	nodes, clients string            // paths of the programs
	listens, gates map[string]string // addresses, by the node's name
}

func newSite(t *testing.T, nodes, clients string) *site {
	s := &site{t, multinode.New(t, multinode.Config{Timeout: patience}), nodes, clients, map[string]string{}, map[string]string{}}
	for _, name := range []string{"a", "b", "c"} {
		s.listens[name], s.gates[name] = s.kit.FreeAddr(), s.kit.FreeAddr()
	}
	return s
}

func (s *site) startNode(name string) *multinode.Process {
	p := s.kit.Start(name, multinode.Program{Path: s.nodes, Args: []string{"node", name, s.listens[name], s.listens["a"], s.gates[name]}})
	p.Line("^started$")
	return p
}

func (s *site) startClient(name, node string) *multinode.Process {
	return s.kit.Start(name, multinode.Program{Path: s.clients, Args: []string{"client", s.gates[node]}})
}

func (s *site) send(p *multinode.Process, command string) {
	_, err := fmt.Fprintln(p.Stdin(), command)
	require.NoError(s.t, err)
}

func (s *site) command(p *multinode.Process, command string) {
	s.send(p, command)
	p.Line("^done " + command + "$")
}

// work requires that the client's tells reach the given node in order, and that it receives its own
// publication.
func (s *site) work(client *multinode.Process, node string) {
	s.send(client, "import")
	require.Equal(s.t, fmt.Sprint(node, " has ", lines), client.Line("^imported: (.*)"))
	// The text is unique, because clients also receive each other's publications.
	s.send(client, "publish")
	client.Line(fmt.Sprintf("^string news of %d$", client.PID()))
}
