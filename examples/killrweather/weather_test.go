package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(pgtest.Tests{M: m}, main) }

func TestStationDecides(t *testing.T) {
	noon := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	record := func(after time.Duration, celsius, rain float64) Command {
		return Record{Reading: Reading{At: noon.Add(after), Celsius: celsius, Rain: rain}}
	}
	played := persistencetest.Play(t, Station{}, []Command{
		record(0, 18.5, 0.1), record(time.Hour, 21, 0.2), record(time.Hour, 21, 0.2), // the last was sent twice
		record(2*time.Hour, 99, 0), Show{Date: "2026-05-01"}, record(24*time.Hour, -3, 0),
	}...)
	require.Len(t, played.Events, 3)
	require.Equal(t, []Day{{"2026-05-01", 21, 18.5, 0.3, 2}, {"2026-05-02", -3, -3, 0, 1}}, played.State.Days)
}

func TestOldDaysAreForgotten(t *testing.T) {
	var w Weather
	for i := range maxDays + 10 {
		w = Station{}.Evolve(w, Reading{At: time.Unix(0, 0).AddDate(0, 0, i)})
	}
	require.Len(t, w.Days, maxDays)
	require.Equal(t, "1970-01-11", w.Days[0].Date)
}

func TestWeather(t *testing.T) {
	t.Run("in SQLite", func(t *testing.T) { testWeather(t, filepath.Join(t.TempDir(), "weather.db")) })
	t.Run("in PostgreSQL", func(t *testing.T) { testWeather(t, pgtest.Database(t)) })
}

// Two nodes, three stations. The first node leaves, and all nodes start again, but the
// weather stays.
func testWeather(t *testing.T, data string) {
	nodes := multinode.New(t, multinode.Config{})
	start := func(name string, args ...string) (p *multinode.Process, addr, url string) {
		p = nodes.Start(name, multinode.Self(append(args, "-http", "127.0.0.1:0", "-data", data)...))
		line := strings.Fields(p.Line("^node .*"))
		return p, line[1], line[4]
	}
	a, seed, _ := start("a")
	b, _, url := start("b", "-seeds", seed)
	stations := nodes.Start("stations", multinode.Self("-fog", url, "-every", "10ms"))
	date := stations.Line(`^station-3  (\S+) .* mm$`)
	day := get(t, url+"/stations/station-3/"+date)
	require.Contains(t, day, `"readings":24`)
	require.Equal(t, 0, a.Stop(os.Interrupt))
	require.Equal(t, day, get(t, url+"/stations/station-3/"+date))
	require.Equal(t, 0, stations.Stop(os.Interrupt))
	require.Equal(t, 0, b.Stop(os.Interrupt))

	c, _, url := start("c")
	require.Equal(t, day, get(t, url+"/stations/station-3/"+date))
	require.Contains(t, get(t, url+"/stations/station-3/1999-01-01"), errNoDay.Error())
	require.Equal(t, 0, c.Stop(os.Interrupt))
}

func get(t *testing.T, url string) string {
	t.Helper()
	answer, err := http.Get(url)
	require.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return string(body)
}
