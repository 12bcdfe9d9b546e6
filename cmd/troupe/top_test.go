package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	runtime "github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/testing/servertest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

func TestTopPrintsTablesOfNodesEntityTypesAndActors(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		payment := s.nodes[0].System().RefAt("", "/user/checkout/payment")
		time.AfterFunc(time.Second, func() {
			for range 10 {
				payment.Tell(order{})
			}
		})
		got := enter(s.managements, "troupe top -sort processed")
		require.Regexp(t, `^3 members, leader 10\.0\.0\.1:2551\n\nNODE +CPU +HEAP .* LOST/S\n`, got)
		// A heartbeat or a tick may wait in a mailbox at the instant of the sample.
		require.Regexp(t, `(?m)^10\.0\.0\.2:2551 +[\d.]+MiB +0B +\d+ +\d +\d+\.\d+ +\d+ +0\.0$`, got)
		require.Regexp(t, `(?m)^ON 10\.0\.0\.1:2551 +SHARDS +ENTITIES +WAITING\ncart +\d+ +\d+ +0$`, got)
		require.Regexp(t, `(?m)^0 +5\.0 +15 +0 +/user/checkout/payment$`, got)
		require.Regexp(t, `(?m)^4 +\d\.\ds +yes +0\.0 +0 +0 +/user/checkout/mail$`, got)
		require.Contains(t, enter(s.managements, "troupe top -sort name"), "choose waiting, oldest, processed or restarts\nexit status 2\n")
		require.Contains(t, enter(s.managements, "troupe top -every 1ms"), "at least 500ms\nexit status 2\n")
		require.Contains(t, enter(handlers{}, "troupe top"), "connection refused\nexit status 4\n")
	})
}

func TestTopShowsTroupesOwnEntitiesApart(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		cl := s.nodes[0]
		// The program's own daemon has a name that looks like one of Troupe's.
		_, err := sharding.StartDaemon(cl, sharding.DaemonConfig[add]{
			Name: "reminders-sent", Count: 2, New: func(sharding.Worker) runtime.Receiver[add] { return &cart{} },
		})
		require.NoError(t, err)
		reminders, err := reminder.New(cl.System(), reminder.Config[any]{Name: "cart", Store: &reminder.Memory{}, Workers: 3})
		require.NoError(t, err)
		require.NoError(t, reminders.Start(cl, func(string) runtime.Ref[any] { return runtime.Ref[any]{} }))
		entities := func() (all int) {
			for _, region := range component.All[sharding.Region](cl.System()) {
				all += region.Stats().Entities
			}
			return all
		}
		carts := component.All[sharding.Region](cl.System())[0].Stats().Entities
		require.Eventually(t, func() bool { return entities() == carts+2+3 }, time.Minute, 100*time.Millisecond)

		got := enter(s.managements, "troupe top")
		require.Regexp(t, fmt.Sprintf(`(?m)^10\.0\.0\.1:2551 +[\d.]+.iB +\S+B +%d `, carts+2), got)
		require.Regexp(t, `(?m)^cart .*\nreminders-sent +2 +2 +0\nreminders-cart \(Troupe's own\) +3 +3 +0$`, got)

		answer := httptest.NewRecorder()
		request := httptest.NewRequest("GET", "http://10.0.0.1:8558/api/v1/figures", nil)
		request.Header.Set("Authorization", "Bearer "+token)
		s.managements["10.0.0.1:8558"].ServeHTTP(answer, request)
		require.Equal(t, 200, answer.Code, answer.Body.String())
		var figures adminapi.Figures
		require.NoError(t, json.Unmarshal(answer.Body.Bytes(), &figures))
		require.Equal(t, carts+2+3, figures.Entities, "the API counts all entities")
	})
}

func TestTopSetsApartOnlyTheTypesThatAreMarkedAsTroupesOwn(t *testing.T) {
	node := func(name string, marks bool) adminapi.Node[*adminapi.Figures] {
		return adminapi.Node[*adminapi.Figures]{Node: name, Figures: &adminapi.Figures{
			Entities: 14, Types: []adminapi.TypeFigures{{Type: "reminders-trip", Entities: 4, BuiltIn: marks}, {Type: "trip", Entities: 10}},
		}}
	}
	p := page{now: sample{of: "a:1", sort: "oldest"}}
	p.now.types.Types = []adminapi.Region{{Type: "reminders-trip", Entities: 4}, {Type: "trip", Entities: 10}}
	p.now.nodes.Nodes = append(p.now.nodes.Nodes, node("a:1", false))
	got := strings.Join(p.text(40), "\n")
	require.Regexp(t, `(?m)^a:1 +0B +0B +14 `, got, "a name alone doesn't make a type Troupe's own")
	require.NotContains(t, got, "Troupe's own")

	p.now.types.Types[0].BuiltIn = true
	p.now.nodes.Nodes = append(p.now.nodes.Nodes[:0], node("a:1", true), node("b:1", true), adminapi.Node[*adminapi.Figures]{Node: "lost:1", Error: "no answer"})
	got = strings.Join(p.text(40), "\n")
	require.Regexp(t, `(?m)^a:1 +0B +0B +10 .*\nb:1 +0B +0B +10 `, got)
	require.Regexp(t, `(?m)^trip +0 +10 +0\nreminders-trip \(Troupe's own\) +0 +4 +0$`, got)
}

func TestThePageFitsTheTerminal(t *testing.T) {
	p := page{now: sample{of: "a:1", sort: "oldest"}}
	for range 100 {
		p.now.types.Types = append(p.now.types.Types, adminapi.Region{Type: "cart"})
		p.now.actors.Actors = append(p.now.actors.Actors, adminapi.Actor{Path: "/user/x"})
	}
	lines := p.text(40)
	require.Len(t, lines, 40)
	require.Contains(t, lines, "and 92 more")
	require.Contains(t, lines[39], "/user/x")
	p.next(sample{err: os.ErrDeadlineExceeded})
	require.Equal(t, "i/o timeout", p.text(40)[0])
	require.Equal(t, lines[1:], p.text(40)[1:], "the last sample stays")
}

// asProgram is the environment variable that makes the test binary behave as the program.
const asProgram = "TROUPE_TEST_AS_PROGRAM"

// terminal is a private tmux session in which the program runs.
type terminal struct {
	t      *testing.T
	socket string
}

func (term terminal) tmux(args ...string) string {
	term.t.Helper()
	out, err := exec.Command("tmux", append([]string{"-f", os.DevNull, "-S", term.socket}, args...)...).CombinedOutput()
	require.NoError(term.t, err, "%s: %s", args, out)
	return string(out)
}

// sees waits until the terminal shows all the given texts, and returns its contents.
func (term terminal) sees(want ...string) string {
	term.t.Helper()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		shown, missing := term.tmux("capture-pane", "-p"), 0
		for _, text := range want {
			if !strings.Contains(shown, text) {
				missing++
			}
		}
		if missing == 0 {
			return shown
		}
		require.True(term.t, time.Now().Before(end), "want %q:\n%s", want, shown)
	}
}

func TestTopFollowsKeysAndResizesAndRestoresTheTerminal(t *testing.T) {
	servertest.Program(t, "tmux", "tmux")
	log := testkit.Logger(t)
	sys, err := runtime.NewSystem("shop", runtime.Config{Logger: &log})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(context.Background())) }()
	cl, err := cluster.Start(context.Background(), sys, cluster.Config{Listen: "127.0.0.1:0"})
	require.NoError(t, err)
	socket := filepath.Join(servertest.SocketDir(t), "s")
	server, err := management.Start(cl, management.Config{Listen: "127.0.0.1:0", Token: token, Socket: socket})
	require.NoError(t, err)
	_, err = sys.Spawn("checkout", func() runtime.Actor { return runtime.Func(func(*runtime.Context) {}) })
	require.NoError(t, err)

	term := terminal{t, filepath.Join(servertest.SocketDir(t), "tmux")}
	program, err := os.Executable()
	require.NoError(t, err)
	term.tmux("new-session", "-d", "-x", "100", "-y", "20", "-e", asProgram+"=1", "-e", "TROUPE_NODE=unix:"+socket, "-e", "PROGRAM="+program, "sh")
	defer term.tmux("kill-server")
	term.tmux("send-keys", `echo be''fore; PATH= "$PROGRAM" top -every 500ms; echo ended with $?`, "Enter")
	shown := term.sees("1 member, leader "+cl.Self().Addr, "the fullest mailbox first", "/user/checkout", keysHelp)
	require.NotContains(t, shown, "before")

	// The later keys arrive while the refresh for the first one is running. Under the race detector,
	// a race between them changes the program's exit code.
	term.tmux("send-keys", "onrnwnb")
	term.sees("the busiest first")
	term.tmux("resize-window", "-x", "30", "-y", "12")
	require.Len(t, strings.Split(strings.TrimSpace(term.sees("1 member", keysHelp[:30])), "\n"), 12)
	term.tmux("resize-window", "-x", "100", "-y", "20")
	term.tmux("send-keys", "C-c")
	term.sees("before", "ended with 0")

	term.tmux("send-keys", `"$PROGRAM" top -every 500ms; echo quit with $?`, "Enter")
	term.sees(keysHelp)
	require.NoError(t, server.Close())
	term.sees("dial unix " + socket)
	term.tmux("send-keys", "q")
	term.sees("before", "quit with 0")
	term.tmux("send-keys", "echo ty''ped", "Enter") // the terminal must echo input again
	term.sees("echo ty''ped")
}
