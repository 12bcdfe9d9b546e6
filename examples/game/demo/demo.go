package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/examples/game/bot"
	"github.com/troupe-go/troupe/examples/internal/launch"
)

const welcome = `
The game is running, with %d bots. To play, open another terminal:

  nc %s
  join lobby ada
  go 40 60

Each node has printed its process id above, and restarts after you have stopped it.

  kill a world node         its rooms move, and you keep playing
  kill -9 a world node      its rooms continue from their backups on the other one
  kill a compute node       the other one moves the monsters
  kill -9 gateway-2         its bots vanish from the rooms, until they reconnect

To watch the cluster, open http://%s/ and type the token %s
Ctrl-C stops everything.

`

// A demo is a cluster of six processes on this machine, two for each role.
type demo struct {
	nodes      []launch.Node
	gateways   []string // addresses for players
	management []string // management[i] is the address of the management server of nodes[i]
	token      string   // the management token of all nodes
}

// readVariables reads the TROUPE_ environment variables, which the nodes inherit. It returns an error
// for those that six nodes can't share.
func readVariables() (s troupe.Settings, _ error) {
	if err := config.Load("", &s); err != nil {
		return s, err
	}
	const ownServer = "each node needs a management server of its own"
	return s, launch.CheckShared(s,
		launch.Unshared{Variable: "TROUPE_CLUSTER_SEEDS", IsSet: len(s.Cluster.Seeds) > 0, Why: "these nodes are each other's seeds"},
		launch.Unshared{Variable: "TROUPE_MANAGEMENT_LISTEN", IsSet: s.Management.Listen != "", Why: ownServer},
		launch.Unshared{Variable: "TROUPE_MANAGEMENT_ADVERTISE", IsSet: s.Management.Advertise != "", Why: ownServer},
		launch.Unshared{Variable: "TROUPE_MANAGEMENT_SOCKET", IsSet: s.Management.Socket != "", Why: ownServer},
		launch.Unshared{Variable: "TROUPE_MANAGEMENT_TLS", IsSet: s.Management.TLS != nil, Why: "the launcher probes the nodes without TLS"},
	)
}

func newDemo(host string, firstPort int) (*demo, error) {
	settings, err := readVariables()
	if err != nil {
		return nil, err
	}
	var quiet []string
	if _, isSet := settings.System.LogLevels["/"]; !isSet { // the flag would override the variable
		quiet = []string{"-log", "error"}
	}
	var taken []error
	addr := func(offset int) string {
		a := fmt.Sprint(host, ":", firstPort+offset)
		taken = append(taken, launch.CheckListen(a, "-port"))
		return a
	}
	d := &demo{gateways: []string{addr(0), addr(1)}, token: cmp.Or(launch.Token(settings), rand.Text())}
	seeds := []string{addr(2), addr(3), addr(4), addr(5), addr(6), addr(7)}
	for i, listen := range seeds {
		role := []string{"gateway", "world", "compute"}[i/2]
		d.management = append(d.management, addr(8+i))
		d.nodes = append(d.nodes, launch.Node{Name: fmt.Sprint(role, "-", 1+i%2), Listen: listen, Args: append([]string{
			"-roles", role, "-listen", listen, "-seeds", strings.Join(seeds, ","), "-management", d.management[i],
			"-players", d.gateways[i%2],
		}, quiet...)})
	}
	return d, errors.Join(taken...)
}

// runDemo runs the cluster and its bots until it is interrupted, and returns the exit code.
func runDemo() int {
	host := flag.String("host", "127.0.0.1", "loopback `address` of all nodes")
	port := flag.Int("port", 4000, "first of the 14 ports that the nodes use")
	bots := flag.Int("bots", 12, "`number` of bots")
	flag.Parse()
	d, err := newDemo(*host, *port)
	if err == nil {
		err = d.run(*bots)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "game:", err)
		return launch.ExitConfig
	}
	return launch.ExitLeft
}

func (d *demo) run(bots int) error {
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	var playing sync.WaitGroup
	defer playing.Wait()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return launch.New(launch.Config{
		Binary: binary, Nodes: d.nodes, Out: os.Stdout, RestartLeft: true, Members: d.readyNodes, LeaveWithin: time.Minute,
		Env: append(os.Environ(), launchedVariable+"=1", launch.TokenVariable+"="+d.token),
		// Each role leaves before the role that it depends on.
		LeaveOrder: [][]string{{"gateway-1", "gateway-2"}, {"world-1", "world-2"}, {"compute-1", "compute-2"}},
		Formed: func(w io.Writer, _ time.Duration, _ []launch.Member) {
			for i := range bots {
				playing.Go(func() { d.play(ctx, i) })
			}
			fmt.Fprintf(w, welcome, bots, strings.Replace(d.gateways[0], ":", " ", 1), d.management[0], d.token)
		},
	}).Run(ctx)
}

// readyNodes lists the nodes whose readiness probe succeeds.
func (d *demo) readyNodes(context.Context) (ready []launch.Member, _ error) {
	client := http.Client{Timeout: time.Second}
	for i, n := range d.nodes {
		response, err := client.Get("http://" + d.management[i] + "/ready")
		if err != nil {
			return ready, err
		}
		_ = response.Body.Close()
		if response.StatusCode == http.StatusOK {
			ready = append(ready, launch.Member{Address: n.Listen, Status: "up", Reachable: true})
		}
	}
	return ready, nil
}

// play runs bot number i until ctx is done. Three bots share a room, and the first room is the lobby.
func (d *demo) play(ctx context.Context, i int) {
	b := &bot.Bot{Gateway: d.gateways[i%2], Room: "lobby", Name: fmt.Sprint("bot", i), OrderEvery: 3 * time.Second}
	if i >= 3 {
		b.Room = fmt.Sprint("room", i/3)
	}
	for ctx.Err() == nil {
		_ = b.Play(ctx) // fails when the user kills a node, and the bot then reconnects
		select {
		case <-time.After(3 * time.Second):
		case <-ctx.Done():
		}
	}
}
