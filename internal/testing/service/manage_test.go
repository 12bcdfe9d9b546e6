package service_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/memnet"
)

const operatorToken = "the token of an operator"

// managed is a node, and the address of its management port.
type managed struct {
	*troupe.Node
	addr string
}

// startManaged starts a node whose driver accepts every URL. The node stops at the end of the test.
func startManaged(t *testing.T, s troupe.Settings, args ...string) (managed, error) {
	m := managed{addr: ports.ForTest(t)}
	s.System.Logger, s.Management.Listen = zerolog.Nop(), m.addr
	s.Cluster.Listen, s.Cluster.Remote.Transport = "a:2551", memnet.New().Node("a:2551")
	var err error
	m.Node, err = troupe.Start(t.Context(), "bank", troupe.Options{Settings: &s, Args: args, Drivers: []persistence.Driver{newRollDatabase()}}, register)
	if err == nil {
		t.Cleanup(func() { _ = m.Stop(context.Background()) })
	}
	return m, err
}

// get returns the body of the management's response.
func (m managed) get(t *testing.T, path string) string {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+m.addr+path, nil)
	require.NoError(t, err)
	request.Close = true
	request.Header.Set("Authorization", "Bearer "+operatorToken)
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return string(body)
}

func settingsIn(t *testing.T, body string) map[string]string {
	var report struct{ Settings map[string]string }
	require.NoError(t, json.Unmarshal([]byte(body), &report))
	return report.Settings
}

func TestANodeReportsItsSettingsAsAFileWouldHoldThem(t *testing.T) {
	t.Setenv("TROUPE_TOKEN", operatorToken)
	t.Setenv("TROUPE_HTTP_REQUESTS_MAX", "700")
	t.Setenv("TROUPE_STORE_SCHEMA", "ledger")
	t.Setenv("TROUPE_CLUSTER_MEMBERSHIP_COMPATIBILITY", "warn")
	m, err := startManaged(t, troupe.Settings{}, "-discovery=database", "-data-connections=6")
	require.NoError(t, err)
	got := settingsIn(t, m.get(t, "/api/v1/config"))
	for key, want := range map[string]string{
		"cluster.discovery": "database", "cluster.membership.compatibility": "warn",
		"http.listen": "127.0.0.1:8080", "http.grace": "10s", "http.requestsMax": "700",
		"store.url": "bank.db", "store.sql": "none", "store.schema": "ledger", "store.owner": "bank@discovery", "store.connectionsMax": "6",
		"management.listen": m.addr, "management.token": "***",
	} {
		require.Equal(t, want, got[key], key)
	}
}

func TestANodeWithoutAStoreReportsThat(t *testing.T) {
	m, err := startManaged(t, troupe.Settings{}, "-management=none", "-data=none")
	require.NoError(t, err)
	_, err = management.Start(m.Cluster(), management.Config{Listen: m.addr, Token: operatorToken})
	require.NoError(t, err)
	got := settingsIn(t, m.get(t, "/api/v1/config"))
	require.Equal(t, "none", got["store.url"])
}

func TestTheReportedSettingsHideTheStoresPassword(t *testing.T) {
	t.Setenv("TROUPE_TOKEN", operatorToken)
	for url, want := range map[string]string{
		"postgres://shop:hunter2@db/shop?sslmode=require":  "postgres://db/shop",
		"postgres://db/shop?password=hunter2":              "postgres://db/shop",
		"postgres://db/shop?sslpassword=hunter2":           "postgres://db/shop",
		"cassandra://shop:hunter2@db1,db2/shop":            "cassandra://db1,db2/shop",
		"postgres://shop:a@hunter2/b@db/shop":              "a connection string",
		"postgres://db/shop?password=a@hunter2":            "a connection string",
		"host=db password='a hunter2'":                     "a connection string",
		"shop:hunter2@tcp(db)/shop":                        "a connection string",
		"file:shop.db?_pragma=key(hunter2)":                "a connection string",
		"postgres://db?password=a@hunter2&sslmode=require": "a connection string",
		"postgres://db?password=a@hunter2":                 "a connection string",
	} {
		m, err := startManaged(t, troupe.Settings{}, "-data="+url)
		require.NoError(t, err)
		body := m.get(t, "/api/v1/config")
		require.NotContains(t, body, "hunter2", url)
		require.Equal(t, want, settingsIn(t, body)["store.url"], url)
	}
}

func TestErrorsNameTheTokensVariableOnlyIfItApplies(t *testing.T) {
	for name, c := range map[string]struct {
		variable   string
		management management.Config
		want       string
	}{
		"a short variable":        {variable: "dev", want: "TROUPE_TOKEN has 3 bytes"},
		"no token":                {management: management.Config{Writes: true}, want: "Writes is set without TROUPE_TOKEN"},
		"a short token in code":   {management: management.Config{Token: "dev"}, want: "Token has 3 bytes"},
		"an overridden variable":  {variable: operatorToken, management: management.Config{Token: "dev"}, want: "Token has 3 bytes"},
		"a mistake in other keys": {variable: operatorToken, management: management.Config{EventsMax: -1}, want: "EventsMax is -1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TROUPE_TOKEN", c.variable)
			var s troupe.Settings
			s.Management = c.management
			_, withPort := startManaged(t, s)
			_, withoutPort := startManaged(t, s, "-management=none")
			_, checked := troupe.Check("bank", troupe.Options{Settings: &s})
			for _, err := range []error{withPort, withoutPort, checked} {
				require.ErrorContains(t, err, c.want)
				require.NotContains(t, err.Error(), "flag -management")
				require.Equal(t, strings.Contains(c.want, "TROUPE_TOKEN"), strings.Contains(err.Error(), "TROUPE_TOKEN"), err)
			}
		})
	}
}

func TestAnErrorAboutTheManagementAddressNamesItsFlag(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	_, err = startManaged(t, troupe.Settings{}, "-management="+taken.Addr().String())
	require.ErrorContains(t, err, "management.listen (flag -management)")

	// Settings that the program has loaded itself are first checked when the server starts.
	var s troupe.Settings
	s.System.Logger, s.Management.Listen = zerolog.Nop(), "no-port"
	s.Cluster.Listen, s.Cluster.Remote.Transport = "a:2551", memnet.New().Node("a:2551")
	_, err = troupe.Start(t.Context(), "bank", troupe.Options{Settings: &s, Loaded: true}, register)
	require.ErrorContains(t, err, "missing port in address (flag -management)")
}

func TestTheSignInPageNamesTheSourceOfTheToken(t *testing.T) {
	const page = "/dashboard/pages/signin.js"
	t.Setenv("TROUPE_TOKEN", "")
	m, err := startManaged(t, troupe.Settings{})
	require.NoError(t, err)
	require.Contains(t, m.get(t, "/api/v1/config"), "started without one: set TROUPE_TOKEN")

	t.Setenv("TROUPE_TOKEN", operatorToken)
	m, err = startManaged(t, troupe.Settings{})
	require.NoError(t, err)
	require.Contains(t, m.get(t, page), `"TROUPE_TOKEN"`)

	t.Setenv("TROUPE_MANAGEMENT_TOKEN", "a token that overrides the other")
	m, err = startManaged(t, troupe.Settings{})
	require.NoError(t, err)
	require.Contains(t, m.get(t, page), `"management.token"`)
	require.NotContains(t, m.get(t, page), "TROUPE_TOKEN")
}

func TestAProgramThatLoadsItsSettingsIsToldOfTheVariableOnlyIfItHasReadIt(t *testing.T) {
	for token, want := range map[string]string{"dev": "TROUPE_TOKEN has 3 bytes", "": "Writes is set without Token"} {
		t.Setenv("TROUPE_TOKEN", token)
		var s troupe.Settings
		s.Cluster.Listen, s.Management = "127.0.0.1:0", management.Config{Listen: troupe.None, Token: token, Writes: true}
		s.System.Logger = slog.New(slog.DiscardHandler)
		_, err := troupe.Start(t.Context(), "shop", troupe.Options{Settings: &s, Loaded: true}, func(*troupe.Node) error { return nil })
		require.ErrorContains(t, err, want)
	}
}
