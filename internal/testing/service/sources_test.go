package service_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func fileWith(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "bank.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestTheSecretVariableDoesNotTurnEncryptionOff(t *testing.T) {
	t.Setenv("CLUSTER_SECRET", "0123456789abcdefghijklmnopqrstuv")
	plaintext := func(args ...string) bool {
		var s troupe.Settings
		require.ErrorIs(t, load(t, troupe.Options{Settings: &s, Args: args}), errSeen)
		require.Len(t, s.Cluster.Remote.Secrets, 1)
		return s.Cluster.Remote.Plaintext
	}
	require.False(t, plaintext())
	require.True(t, plaintext("-plaintext"))
	require.True(t, plaintext("-config", fileWith(t, "cluster: {remote: {plaintext: yes}}")))
}

func TestTheFileOfTheApplicationsConfigFlagAppliesIfItHasOnlySettings(t *testing.T) {
	for text, want := range map[string]string{
		"store: {url: bank.db}":                          "bank.db",
		"store: {url: cache.db}\npayments: {retries: 3}": "",
	} {
		var s troupe.Settings
		own := func(flags *flag.FlagSet) { flags.String("config", "", "the application's file") }
		require.ErrorIs(t, load(t, troupe.Options{Settings: &s, Flags: own, Args: []string{"-config", fileWith(t, text)}}), errSeen)
		require.Equal(t, want, s.Store.URL)
	}
}

func TestThePipeOfTheApplicationsConfigFlagIsLeftToTheApplication(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no /dev/fd")
	}
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	defer reader.Close()
	_, err = writer.WriteString("retries = 3")
	require.NoError(t, err)
	require.NoError(t, writer.Close())
	path := fmt.Sprint("/dev/fd/", reader.Fd())
	own := func(flags *flag.FlagSet) { flags.String("config", "", "the application's file") }
	require.ErrorIs(t, load(t, troupe.Options{Flags: own, Args: []string{"-config", path}}), errSeen)
	text, err := io.ReadAll(reader)
	require.NoError(t, err)
	require.Equal(t, "retries = 3", string(text))
}

func TestAFlagOfTheApplicationMeansNothingToTheNode(t *testing.T) {
	own := func(flags *flag.FlagSet) {
		flags.String("config", "missing.toml", "")
		flags.String("data", "", "")
	}
	for _, args := range [][]string{nil, {"-config", fileWith(t, "[table]\nkey = 1"), "-data", ""}} {
		_, err := troupe.Check("bank", troupe.Options{Flags: own, Args: args, Drivers: make([]persistence.Driver, 1)})
		require.NoError(t, err)
	}
}

// storeCheck checks the settings of a program that has the given defaults, and a driver for any URL.
func storeCheck(defaults troupe.StoreSettings, args ...string) error {
	_, err := troupe.Check("bank", troupe.Options{Settings: &troupe.Settings{Store: defaults}, Args: args, Drivers: []persistence.Driver{anyStore{}}})
	return err
}

func TestAnEmptyStoreNeverCreatesAFile(t *testing.T) {
	for name, c := range map[string]struct {
		args            []string
		variable, place string
	}{
		"flag":             {args: []string{"-data", ""}, place: "-data"},
		"flag with blanks": {args: []string{"-data= \r"}, place: "-data"},
		"variable":         {variable: "=", place: "TROUPE_STORE_URL"},
		"variable, blanks": {variable: "= \t", place: "TROUPE_STORE_URL: store.url"},
		"file":             {args: []string{"-config", fileWith(t, `store: {url: ""}`)}, place: ":1: store.url"},
		"file, reference":  {args: []string{"-config", fileWith(t, `store: {url: "${UNSET:-}"}`)}, place: ":1: store.url"},
		"file, null":       {args: []string{"-config", fileWith(t, "store:\n  url:\n")}, place: ":2: store.url"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if value, ok := strings.CutPrefix(c.variable, "="); ok {
				t.Setenv("TROUPE_STORE_URL", value)
			}
			programs := []troupe.StoreSettings{{}, {URL: "bank.db"}, {URL: "sqlite://bank.db"}}
			for _, program := range programs {
				require.ErrorContains(t, storeCheck(program, c.args...), c.place+" is empty: name a database or a file, or leave it out")
				require.NoError(t, storeCheck(program, append(c.args, "-data", "bank.db")...), "a flag names the file")
			}
			require.NoError(t, os.WriteFile("bank.db", nil, 0o600))
			for _, program := range programs {
				require.NoError(t, storeCheck(program, c.args...), "a node that has run this way keeps its data")
			}
		})
	}
}

func TestAnEmptyStoreIsAcceptedIfItCreatesNoDefaultFile(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, storeCheck(troupe.StoreSettings{}), "the flag is left out")
	require.NoError(t, storeCheck(troupe.StoreSettings{}, "-data", "", "-config", fileWith(t, "store: {url: other.db}")))
	for _, url := range []string{"postgres://db/bank", "host=db dbname=bank", troupe.None} {
		require.NoError(t, storeCheck(troupe.StoreSettings{URL: url}, "-data", "", "-sql", ""), url)
	}
}

func TestAnEmptySQLDatabaseNeverCreatesAFile(t *testing.T) {
	t.Chdir(t.TempDir())
	program := troupe.StoreSettings{URL: "cassandra://db/bank", SQL: "data/region=eu/tables.db"}
	require.NoError(t, storeCheck(program))
	require.ErrorContains(t, storeCheck(program, "-sql", ""), "-sql is empty")
	t.Setenv("TROUPE_STORE_SQL", "")
	require.ErrorContains(t, storeCheck(program), "TROUPE_STORE_SQL is empty")
}

func TestTheNextFlagNeverBecomesTheNameOfTheStore(t *testing.T) {
	options := troupe.Options{Args: anywhere("-data", "-proof-of-death"), Drivers: []persistence.Driver{anyStore{}}}
	err := troupe.Run(t.Context(), "bank", options, func(*troupe.Node) error { return errSeen })
	require.ErrorContains(t, err, "-data has no value")
}

// The first seed names the store's owner, so a store that was opened for a mistyped seed would
// refuse the corrected command.
func TestAMistypedSeedOpensNoStore(t *testing.T) {
	file := filepath.Join(t.TempDir(), "bank.db")
	options := troupe.Options{Args: anywhere("-data", file, "-seeds", "localhost"), Drivers: []persistence.Driver{unopenedStore{t: t}}}
	err := troupe.Run(t.Context(), "bank", options, func(*troupe.Node) error { return errSeen })
	require.ErrorContains(t, err, `address "localhost": want host:port`)
}

// unopenedStore is a driver that fails the test if the node opens a store.
type unopenedStore struct {
	anyStore
	t *testing.T
}

func (s unopenedStore) OpenStore(_ context.Context, at persistence.Location) (persistence.DurableStore, error) {
	s.t.Errorf("the store was opened for the owner %q", at.Owner)
	return nil, errSeen
}

func TestTheNodeKeepsDoubtfulSettingsAndLogsWarnings(t *testing.T) {
	t.Setenv("troupe_cluster_name", "other")
	logs := testkit.NewLogs(t)
	var s troupe.Settings
	s.System.Logger = logs.Logger()
	s.System.Shutdown = map[actor.Phase]actor.PhaseConfig{actor.PhaseServiceUnbind: {Timeout: time.Second}}
	require.ErrorIs(t, troupe.Run(t.Context(), "bank", troupe.Options{Settings: &s, Args: anywhere("-log", "warn")}, func(n *troupe.Node) error {
		require.Equal(t, time.Second, n.System().PhaseTimeout(actor.PhaseServiceUnbind))
		return errSeen
	}), errSeen)
	for _, warning := range []string{"troupe_cluster_name: ignored", "may cut requests off"} {
		require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: warning}), warning)
	}
}

func TestRunReportsLostLastWork(t *testing.T) {
	for name, c := range map[string]struct {
		last    func(ctx context.Context, released <-chan struct{}) error
		timeout time.Duration
		want    string
	}{
		"only the end": {func(ctx context.Context, _ <-chan struct{}) error { return fmt.Errorf("poll: %w", ctx.Err()) }, time.Minute, ""},
		"its cause":    {func(ctx context.Context, _ <-chan struct{}) error { return context.Cause(ctx) }, time.Minute, ""},
		"an error":     {func(context.Context, <-chan struct{}) error { return errOverdrawn }, time.Minute, errOverdrawn.Error()},
		"a panic":      {func(ctx context.Context, _ <-chan struct{}) error { panic(ctx.Err()) }, time.Minute, "panic"},
		"too slow":     {func(_ context.Context, released <-chan struct{}) error { <-released; return nil }, time.Millisecond, "hasn't returned"},
	} {
		t.Run(name, func(t *testing.T) {
			var s troupe.Settings
			s.System.Shutdown = map[actor.Phase]actor.PhaseConfig{actor.PhaseServiceStop: {Timeout: c.timeout}}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			err := troupe.Run(ctx, "bank", troupe.Options{Settings: &s, Args: anywhere("-log", "fatal")}, func(n *troupe.Node) error {
				released := make(chan struct{})
				n.Cluster().Ended().Notify(func() { close(released) })
				return n.OnUp(func(ctx context.Context) error {
					stop()
					<-ctx.Done()
					return c.last(ctx, released)
				})
			})
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}

func TestTheFlagOpenAPINeedsNoSettingsAndStartsNoNode(t *testing.T) {
	errDescribed, errConfigured := errors.New("described"), errors.New("configured")
	setup := func(*troupe.Node) error { return errors.New("a node has started") }
	o := troupe.Options{Args: []string{"-openapi"}, Configure: func(*troupe.Settings) error { return errConfigured }}
	require.ErrorContains(t, troupe.Run(t.Context(), "bank", o, setup), "flag provided but not defined")

	own := o
	own.Flags = func(flags *flag.FlagSet) { flags.Bool("openapi", false, "the program's own flag") }
	require.ErrorContains(t, troupe.Run(t.Context(), "bank", own, setup), errConfigured.Error())

	o.OpenAPI = func() ([]byte, error) { return nil, errDescribed }
	require.ErrorIs(t, troupe.Run(t.Context(), "bank", o, setup), errDescribed)
	_, err := troupe.Start(t.Context(), "bank", o, setup)
	require.ErrorContains(t, err, "-openapi starts no node")

	o.Args = []string{"-openapi=false"}
	require.ErrorContains(t, troupe.Run(t.Context(), "bank", o, setup), errConfigured.Error())
}

func TestASectionForATypeThatHasNotStartedFailsTheStart(t *testing.T) {
	var s troupe.Settings
	s.System.Logger, s.Management.Listen = zerolog.Nop(), troupe.None
	s.Cluster.Listen, s.Cluster.Remote.Transport = "a:2551", memnet.New().Node("a:2551")
	s.EntityTypes = map[string]sharding.Config[any]{"order": {}, "lamp": {}, "fan": {}}
	_, err := troupe.Start(t.Context(), "shop", troupe.Options{Settings: &s}, func(n *troupe.Node) error {
		for _, name := range []string{"order", "lamp"} {
			troupe.Must(sharding.Start(n.Cluster(), sharding.Config[string]{Name: name, ProxyOnly: true}))
		}
		return nil
	})
	require.Regexp(t, `^entityTypes.fan: no such type[^\n]*$`, err)
}
