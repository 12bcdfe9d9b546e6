//go:build unix

// Package game runs the example game on real processes, with bots as its players.
package game

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/examples/game/bot"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var (
	update   = flag.Bool("game", false, "run the rolling update of the game")
	players  = flag.String("players", "", "measure the game with each of these comma-separated numbers of players")
	profiles = flag.String("profiles", "", "with -players: write a CPU profile of each node into this folder")
)

const (
	token    = "only-for-the-game-drill"
	patience = 2 * time.Minute
)

// A game is a cluster of processes, and the bots that play on it.
type game struct {
	*multinode.Cluster
	t          *testing.T
	binary     string
	seed       string
	gateways   []string          // addresses for players
	management map[string]string // address of the management server, by node name
	bots       []*bot.Bot
	results    chan error // receives the result of each bot
	stopBots   context.CancelFunc
}

func build(t *testing.T) string {
	return multinode.Build(t, "github.com/troupe-go/troupe/examples/game")
}

func startGame(t *testing.T, binary string, nodes ...string) *game {
	g := &game{Cluster: multinode.New(t, multinode.Config{Timeout: patience}), t: t, binary: binary, management: map[string]string{}}
	g.Setenv("TROUPE_TOKEN", token)
	for _, name := range nodes {
		g.add(name)
	}
	return g
}

// add starts a node whose name is its role and a number, such as "world-1", and waits until it is ready.
func (g *game) add(name string) {
	role, _, _ := strings.Cut(name, "-")
	listen, players := g.FreeAddr(), g.FreeAddr()
	if g.seed == "" {
		g.seed = listen
	}
	if role == "gateway" {
		g.gateways = append(g.gateways, players)
	}
	g.management[name] = g.FreeAddr()
	g.Start(name, multinode.Program{Path: g.binary, Args: []string{
		"-roles", role, "-listen", listen, "-seeds", g.seed, "-players", players, "-management", g.management[name],
	}})
	drill.Until(g.t, patience, name+" is ready", func() error {
		_, err := g.get(name, "/ready")
		return err
	})
}

func (g *game) get(node, path string) ([]byte, error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+g.management[node]+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s of %s: %s", path, node, response.Status)
	}
	return io.ReadAll(response.Body)
}

// play starts bots in rooms of ten, and waits until they all play.
func (g *game) play(bots int) {
	ctx, stop := context.WithCancel(g.t.Context())
	g.stopBots, g.results = stop, make(chan error, bots)
	for i := range bots {
		b := &bot.Bot{
			Gateway: g.gateways[i%len(g.gateways)], Room: fmt.Sprint("room", i/10), Name: fmt.Sprint("bot", i),
			OrderEvery: time.Second / 5,
		}
		g.bots = append(g.bots, b)
		go func() { g.results <- b.Play(ctx) }()
		time.Sleep(time.Millisecond) // spreads the rooms' ticks and the bots' orders, as real players would
	}
	g.awaitProgress()
}

// stats returns the statistics of each bot, and their totals with the longest pause.
func (g *game) stats() (each []bot.Stats, total bot.Stats) {
	for _, b := range g.bots {
		s := b.Stats()
		each = append(each, s)
		total.Orders, total.Frames = total.Orders+s.Orders, total.Frames+s.Frames
		total.LongestPause = max(total.LongestPause, s.LongestPause)
	}
	return each, total
}

// awaitProgress waits until every bot has had further orders confirmed, and has seen its monster
// move on. It returns the longest pause since the statistics were last read.
func (g *game) awaitProgress() time.Duration {
	before, total := g.stats()
	longest := total.LongestPause
	drill.Until(g.t, patience, "all bots and monsters make progress", func() error {
		if len(g.results) > 0 {
			g.t.Fatal("a bot has given up: ", <-g.results)
		}
		now, total := g.stats()
		longest = max(longest, total.LongestPause)
		for i, s := range now {
			if s.Orders < before[i].Orders+10 || s.MonsterSteps < before[i].MonsterSteps+10 {
				return fmt.Errorf("%s has gone from %+v to %+v", g.bots[i].Name, before[i], s)
			}
		}
		return nil
	})
	return longest
}

// finish stops the bots. Each then checks that all its orders have been confirmed.
func (g *game) finish() {
	g.stopBots()
	for range g.bots {
		require.NoError(g.t, <-g.results)
	}
}

func TestARollingUpdateLosesNoStateAndNoOrder(t *testing.T) {
	if !*update {
		t.Skip("takes half a minute: pass -game")
	}
	g := startGame(t, build(t), "gateway-1", "gateway-2", "world-1", "world-2", "compute-1", "compute-2")
	g.play(200)
	var longest time.Duration
	for _, step := range [][2]string{{"world-1", "world-3"}, {"compute-1", "compute-3"}, {"world-2", "world-4"}, {"compute-2", "compute-4"}} {
		g.add(step[1])
		require.Zero(t, g.Terminate(step[0]), "the exit code of %s", step[0])
		pause := g.awaitProgress()
		t.Logf("%s has replaced %s, with a pause of %v", step[1], step[0], pause.Round(time.Millisecond))
		longest = max(longest, pause)
	}
	g.finish()
	_, total := g.stats()
	t.Logf("measured: %d orders applied; the longest pause between two frames was %v", total.Orders, longest.Round(time.Millisecond))
}

func TestCapacity(t *testing.T) {
	if *players == "" {
		t.Skip("measures an idle machine: pass -players 500,1000")
	}
	binary := build(t)
	for number := range strings.SplitSeq(*players, ",") {
		n, err := strconv.Atoi(number)
		require.NoError(t, err, "-players")
		served := false
		t.Run(number, func(t *testing.T) { served = measure(t, binary, n) })
		if !served {
			return
		}
	}
}

// measure lets n bots play for ten seconds, and reports whether the game has kept up with them.
func measure(t *testing.T, binary string, n int) (served bool) {
	const seconds, ticksPerSecond = 10, 20
	g := startGame(t, binary, "gateway-1", "world-1", "compute-1")
	g.play(n)
	var recording sync.WaitGroup
	if *profiles != "" {
		require.NoError(t, os.MkdirAll(*profiles, 0o755))
		for node := range g.management {
			recording.Go(func() {
				profile, err := g.get(node, fmt.Sprint("/api/v1/profiles/cpu?seconds=", seconds))
				if err == nil {
					err = os.WriteFile(filepath.Join(*profiles, fmt.Sprint(n, "-", node, ".pprof")), profile, 0o644)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
	}
	_, before := g.stats()
	began := time.Now()
	time.Sleep(seconds * time.Second)
	_, after := g.stats()
	share := float64(after.Frames-before.Frames) / (time.Since(began).Seconds() * ticksPerSecond * float64(n))
	recording.Wait()
	served = share >= 0.99 && after.LongestPause <= 250*time.Millisecond
	t.Logf("measured: %d players, %.1f %% of the frames, longest pause %v, served: %t",
		n, 100*share, after.LongestPause.Round(time.Millisecond), served)
	g.finish()
	return served
}
