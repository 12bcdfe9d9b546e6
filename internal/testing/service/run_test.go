package service_test

import (
	"context"
	"errors"
	"flag"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/testing/frozen"
	"github.com/troupe-go/troupe/internal/testing/servertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

// anywhere returns flags that make a node listen on free ports.
func anywhere(more ...string) []string {
	return slices.Concat([]string{"-listen", "127.0.0.1:0", "-http", "127.0.0.1:0", "-management", "none", "-log", "error"}, more)
}

// launch runs a node until it is Up. ended gets the result of Run.
func launch(t testing.TB, o troupe.Options, setup func(*troupe.Node) error) (n *troupe.Node, stop func(), ended <-chan error) {
	ctx, stop := context.WithCancel(t.Context())
	up, result := make(chan *troupe.Node, 1), make(chan error, 1)
	go func() {
		result <- troupe.Run(ctx, "bank", o, func(n *troupe.Node) error {
			return errors.Join(setup(n), n.OnUp(func(context.Context) error { up <- n; return nil }))
		})
	}()
	select {
	case n = <-up:
	case err := <-result:
		t.Fatalf("the node has ended: %v", err)
	}
	return n, stop, result
}

func get(url string) (string, error) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	response, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func TestAStoppingNodeAnswersItsRequestsBeforeShardsMove(t *testing.T) {
	entered := make(chan struct{})
	n, stop, ended := launch(t, troupe.Options{Args: anywhere()}, func(n *troupe.Node) error {
		if err := n.Register(namedWhere()); err != nil {
			return err
		}
		locators, err := troupe.Sharded(n, "locator", func(*troupe.Entity) actor.Receiver[Where] { return locator{} })
		mux := http.NewServeMux()
		mux.HandleFunc("/stream", n.Stream(func(w http.ResponseWriter, r *http.Request) {
			entered <- struct{}{}
			<-r.Context().Done()
			_, _ = io.WriteString(w, "end")
		}))
		mux.HandleFunc("/slow", func(w http.ResponseWriter, r *http.Request) {
			entered <- struct{}{}
			<-n.Context().Done()
			for _, err := get("http://" + n.HTTPAddr()); err == nil; { // until the port is closed
				_, err = get("http://" + n.HTTPAddr())
			}
			if !errors.Is(n.Ready(), cluster.ErrNotReady) {
				t.Error("the node is ready while it stops")
			}
			where, err := actor.Ask(r.Context(), locators.Ref("x"), Where{})
			troupe.Statuses{}.Respond(w, r, where, err)
		})
		return errors.Join(err, n.Serve(mux))
	})
	require.Eventually(t, func() bool { return n.Ready() == nil }, patience, time.Millisecond, "the coordinator starts once the node is Up")
	bodies := make(chan string, 2)
	for _, path := range []string{"/stream", "/slow"} {
		go func() {
			body, _ := get("http://" + n.HTTPAddr() + path)
			bodies <- body
		}()
		<-entered
	}
	stop()
	require.NoError(t, <-ended)
	require.ElementsMatch(t, []string{"end", `"` + n.Cluster().Self().Addr + "\"\n"}, []string{<-bodies, <-bodies})
}

func TestTheManagementOperatesTheSagasOfANode(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Management.Socket isn't supported on Windows")
	}
	socket, settings := filepath.Join(servertest.SocketDir(t), "s"), &troupe.Settings{}
	settings.Management.Token, settings.Management.Socket, settings.Management.Writes = "0123456789abcdef", socket, true
	var bonuses *saga.Sagas[Account]
	o := troupe.Options{Args: anywhere("-management", "127.0.0.1:0"), Settings: settings}
	_, stop, ended := launch(t, o, func(n *troupe.Node) (err error) {
		bonuses, err = troupe.Saga(n, "bonus", []saga.Step[Account]{saga.Sleep[Account]("wait", time.Hour)},
			saga.Config[Account]{Journal: persistence.NewMemory(), Reminders: &reminder.Memory{}})
		return err
	})
	defer func() { stop(); require.NoError(t, <-ended) }()
	require.NoError(t, bonuses.Begin(t.Context(), "ada", Account{Balance: 5}))
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}}
	for method, want := range map[string]string{"GET": `"steps":["wait"]`, "PUT": `"cause":"cancelled: by an operator"`} {
		request, err := http.NewRequest(method, "http://localhost/api/v1/sagas/bonus/ada?operation=Cancel", nil)
		require.NoError(t, err)
		response, err := client.Do(request)
		require.NoError(t, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(t, errors.Join(err, response.Body.Close()))
		require.Contains(t, string(body), want)
	}
}

func TestARequestThatIsCutOffIsReported(t *testing.T) {
	entered := make(chan struct{})
	o := troupe.Options{Args: anywhere(), Settings: &troupe.Settings{HTTP: troupe.HTTPSettings{Grace: time.Millisecond}}}
	n, stop, ended := launch(t, o, func(n *troupe.Node) error {
		return n.Serve(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			close(entered)
			<-r.Context().Done()
		}))
	})
	failed := make(chan error)
	go func() { failed <- errOf(get("http://" + n.HTTPAddr())) }()
	<-entered
	stop()
	require.ErrorContains(t, <-ended, "were cut off")
	require.Error(t, <-failed)
}

func TestANodeThatCannotStartNeverJoins(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	for _, name := range []string{"-http", "-management"} {
		var node *troupe.Node
		err := troupe.Run(t.Context(), "bank", troupe.Options{Args: anywhere(name, taken.Addr().String())}, func(n *troupe.Node) error {
			node = n
			return n.Serve(http.NotFoundHandler())
		})
		require.ErrorContains(t, err, name)
		require.Equal(t, cluster.ExitError, troupe.ExitCode(err))
		require.False(t, node.Cluster().Up().IsOpen())
	}
	err = troupe.Run(t.Context(), "bank", troupe.Options{Args: anywhere("-listen", taken.Addr().String())}, setup)
	require.ErrorContains(t, err, "choose another address with -listen")
}

func TestAFailedTaskStopsTheNode(t *testing.T) {
	err := troupe.Run(t.Context(), "bank", troupe.Options{Args: anywhere("-log", "fatal")}, func(n *troupe.Node) error {
		return n.OnUp(func(context.Context) error { panic(errOverdrawn) })
	})
	require.ErrorIs(t, err, errOverdrawn)
}

var errSeen = errors.New("the settings were seen")

// load returns the error of a node that stops when its settings are complete.
func load(t *testing.T, o troupe.Options) error {
	o.Configure = func(*troupe.Settings) error { return errSeen }
	return troupe.Run(t.Context(), "bank", o, setup)
}

func TestLaterSourcesOfSettingsWin(t *testing.T) {
	var s struct {
		troupe.Settings
		Payments struct{ Code, File, Variable, Flag string }
	}
	s.Payments.Code, s.Payments.File = "code", "code"
	file := filepath.Join(t.TempDir(), "bank.yaml")
	require.NoError(t, os.WriteFile(file, []byte(`
payments: {file: file, variable: file, flag: file}
store: {url: file.db, schema: file}
http: {drain: 3s}
cluster: {seeds: ["file:1"]}
`), 0o600))
	t.Setenv("TROUPE_PAYMENTS_VARIABLE", "variable")
	t.Setenv("TROUPE_PAYMENTS_FLAG", "variable")
	t.Setenv("TROUPE_STORE_SCHEMA", "variable")
	t.Setenv("TROUPE_TOKEN", "0123456789abcdef")
	t.Setenv("CLUSTER_SECRET", "0123456789abcdefghijklmnopqrstuv")
	var own string
	err := load(t, troupe.Options{
		Settings: &s, Args: []string{"-pay", "flag", "-plaintext", "-seeds", "a:1, b:1", "-config", file, "-data=flag.db", "-roles", "a,b", "-http", "own"},
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&s.Payments.Flag, "pay", "default", "")
			flags.StringVar(&own, "http", "", "")
		},
	})
	require.ErrorIs(t, err, errSeen)
	require.Equal(t, struct{ Code, File, Variable, Flag string }{"code", "file", "variable", "flag"}, s.Payments)
	require.Equal(t, troupe.StoreSettings{URL: "flag.db", Schema: "variable"}, s.Store)
	require.Equal(t, troupe.HTTPSettings{Drain: 3 * time.Second}, s.HTTP, "the application has replaced -http")
	require.Equal(t, "own", own)
	require.Equal(t, []string{"a:1", "b:1"}, s.Cluster.Seeds)
	require.Equal(t, []string{"a", "b"}, s.Cluster.Roles)
	require.Equal(t, "127.0.0.1:2551", s.Cluster.Listen)
	require.Equal(t, "0123456789abcdef", s.Management.Token)
	require.Len(t, s.Cluster.Remote.Secrets, 1)
}

func TestLoadedSettingsAreTakenAsTheyAre(t *testing.T) {
	t.Setenv("TROUPE_STORE_SCHEMA", "variable")
	t.Setenv("CLUSTER_SECRET", "short")
	s := troupe.Settings{Store: troupe.StoreSettings{Schema: "code"}}
	require.ErrorIs(t, load(t, troupe.Options{Settings: &s, Loaded: true, Args: []string{"-unknown"}}), errSeen)
	require.Equal(t, "code", s.Store.Schema)
}

func TestTheStopBudgetComesFromAVariableOrAFlag(t *testing.T) {
	t.Setenv("TROUPE_SYSTEM_STOP_BUDGET", "55s")
	for want, args := range map[time.Duration][]string{55 * time.Second: nil, time.Minute: {"-stop-budget", "1m"}} {
		var s troupe.Settings
		require.ErrorIs(t, load(t, troupe.Options{Settings: &s, Args: args}), errSeen)
		require.Equal(t, want, s.System.StopBudget)
	}
	var s troupe.Settings
	require.ErrorIs(t, load(t, troupe.Options{Settings: &s, Args: []string{"-stop-budget="}}), errSeen)
	require.Equal(t, 55*time.Second, s.System.StopBudget, "an empty flag changes nothing")
}

func TestTheFlagForProofOfDeathWinsOverTheVariable(t *testing.T) {
	for _, c := range []struct {
		variable string
		args     []string
		want     bool
	}{
		{"", nil, runtime.GOOS == "linux"},
		{"", []string{"-proof-of-death=false"}, false},
		{"off", nil, false},
		{"off", []string{"-proof-of-death"}, true},
		{"on", nil, true},
		{"on", []string{"-proof-of-death="}, true},
		{"on", []string{"-proof-of-death=false"}, false},
	} {
		t.Setenv("TROUPE_CLUSTER_PROOF_OF_DEATH", c.variable)
		var s troupe.Settings
		require.ErrorIs(t, load(t, troupe.Options{Settings: &s, Args: c.args}), errSeen)
		require.Equal(t, c.want, s.Cluster.ProofOfDeath, "%+v", c)
	}
}

func TestAFileTurnsProofOfDeathOffWhoeverLoadsIt(t *testing.T) {
	for content, want := range map[string]bool{
		"cluster: {proofOfDeath: false}": false,
		"cluster: {proofOfDeath: true}":  true,
		"cluster: {proofOfDeath: }":      runtime.GOOS == "linux",
		config.Reference():               runtime.GOOS == "linux",
	} {
		file := filepath.Join(t.TempDir(), "node.yaml")
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		var byNode, byProgram troupe.Settings
		require.ErrorIs(t, load(t, troupe.Options{Settings: &byNode, Args: []string{"-config", file}}), errSeen)
		require.Equal(t, want, byNode.Cluster.ProofOfDeath, "%.40s", content)
		require.NoError(t, config.Load(file, &byProgram))
		require.ErrorIs(t, load(t, troupe.Options{Settings: &byProgram, Loaded: true}), errSeen)
		require.Equal(t, want, byProgram.Cluster.ProofOfDeath, "%.40s", content)
	}
}

func TestConfigureTurnsProofOfDeathOff(t *testing.T) {
	for _, loaded := range []bool{false, true} {
		var s troupe.Settings
		s.Cluster.Listen, s.Management.Listen = "127.0.0.1:0", troupe.None
		n, err := troupe.Start(t.Context(), "shop", troupe.Options{Settings: &s, Loaded: loaded, Configure: func(s *troupe.Settings) error {
			s.Cluster.ProofOfDeath = false
			return nil
		}}, func(*troupe.Node) error { return nil })
		require.NoError(t, err)
		require.False(t, n.Cluster().Config().ProofOfDeath)
		require.NoError(t, n.Stop(t.Context()))
	}
}

func TestAWrongCommandLineIsExplained(t *testing.T) {
	for want, args := range map[string][]string{
		"not defined: -seed":     {"-seed", "a:1"},
		`unexpected argument "x`: {"x"},
		"want debug, info":       {"-log", "loud"},
		"want a time such as":    {"-stop-budget", "-1s"},
		"want three":             {"-tls", "a.pem"},
	} {
		err := load(t, troupe.Options{Args: args})
		require.ErrorContains(t, err, want)
		require.Equal(t, 2, troupe.ExitCode(err))
	}
	err := troupe.Run(t.Context(), "bank", troupe.Options{Args: anywhere("-data", "mysql://ada:hunter2@db/bank")}, setup)
	require.ErrorContains(t, err, `no driver opens this URL with the scheme "mysql"`)
	require.NotContains(t, err.Error(), "hunter2")
}

func TestFlagNamesMatchTheFrozenAPIList(t *testing.T) {
	var flags *flag.FlagSet
	require.ErrorIs(t, load(t, troupe.Options{Flags: func(f *flag.FlagSet) { flags = f }}), errSeen)
	var lines []string
	flags.VisitAll(func(f *flag.Flag) { lines = append(lines, "flag -"+f.Name) })
	frozen.Check(t, "operations/service.txt", lines, *update)
}
