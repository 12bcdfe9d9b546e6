package management_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management"
)

type (
	logLine struct {
		Time                         time.Time
		Node, Level, Logger, Message string
		Fields                       map[string]any
	}
	logBody struct {
		Lines []logLine
		Next  uint64
		Gap   bool
	}
)

func (b logBody) messages() (all []string) {
	for _, l := range b.Lines {
		all = append(all, l.Message)
	}
	return all
}

// say is a message that the till logs.
type say struct {
	actor.Returns[bool]
	level zerolog.Level
	text  string
}

func (n *node) till() func(level zerolog.Level, text string) {
	ref, err := actor.SpawnTyped(n.sys, "till", func() actor.Receiver[say] { return teller{} })
	require.NoError(n.t, err)
	return func(level zerolog.Level, text string) {
		_, err := actor.Ask(n.t.Context(), ref, say{level: level, text: text})
		require.NoError(n.t, err)
	}
}

type teller struct{}

func (teller) Receive(ctx *actor.Context, m say) {
	ctx.Log().WithLevel(m.level).Int("drawer", 3).Msg(m.text)
	actor.Reply(ctx, m, true)
}

// Earlier warnings are available when a client starts to read the log. Lower levels are recorded only
// while a client is reading.
func TestTheLogKeepsWarningsAlwaysAndLowerLevelsOnlyWhileItIsRead(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		log, n := nodes[0].till(), nodes[1]
		const own = "/api/v1/log?node=a:1&logger=/user&level=DEBUG"
		log(zerolog.InfoLevel, "opened")
		log(zerolog.WarnLevel, "little change")
		first := get[logBody](n, own)
		require.Equal(t, []string{"little change"}, first.messages())
		require.Equal(t, "/user/till", first.Lines[0].Logger)
		require.Equal(t, "WARN", first.Lines[0].Level)
		require.Equal(t, map[string]any{"drawer": 3.0}, first.Lines[0].Fields)

		log(zerolog.InfoLevel, "sold a pen")
		log(zerolog.ErrorLevel, "no change")
		log(zerolog.DebugLevel, "drawer shut")
		require.Equal(t, []string{"sold a pen", "no change", "drawer shut"}, get[logBody](n, own+"&after="+fmt.Sprint(first.Next)).messages())
		for query, want := range map[string][]string{
			"level=DEBUG&logger=/user/till/": {"little change", "sold a pen", "no change", "drawer shut"},
			"level=DEBUG&logger=/user/til":   nil,
			"logger=/user&level=ERROR":       {"no change"},
			"text=CHANGE":                    {"little change", "no change"},
			"text=drawer%22:3&limit=1":       {"no change"},
		} {
			require.Equal(t, want, get[logBody](n, "/api/v1/log?node=a:1&"+query).messages(), query)
		}
		nodes[0].refuses(400, "unknown level", "/api/v1/log?level=LOUD")
		nodes[0].refuses(400, "after", "/api/v1/log?after=yesterday")

		time.Sleep(time.Minute)
		log(zerolog.InfoLevel, "closed")
		require.Equal(t, []string{"little change", "no change"}, get[logBody](n, own).messages(), "nobody has looked")
	})
}

func TestAFloodOfLogLinesDisplacesNoWarnings(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n, log := nodes[0], nodes[0].till()
		log(zerolog.WarnLevel, "little change")
		first := get[logBody](n, "/api/v1/log?logger=/user")
		for range 600 {
			log(zerolog.InfoLevel, "sold a pen")
		}
		all := get[logBody](n, "/api/v1/log?limit=1000&logger=/user&after="+fmt.Sprint(first.Next))
		require.True(t, all.Gap)
		require.Len(t, all.Lines, 500)
		require.False(t, get[logBody](n, "/api/v1/log?after="+fmt.Sprint(all.Next)).Gap)
		log(zerolog.WarnLevel, strings.Repeat("x", 10))
		require.Equal(t, "little change", get[logBody](n, "/api/v1/log?limit=1000&logger=/user").Lines[0].Message, "a flood doesn't displace warnings")
	})
}

func TestTheLiveLogStreamsTheLinesOfOneNodeOrOfAllNodes(t *testing.T) {
	for of, want := range map[string][]string{
		"":    {"a:1 little change", "b:1 sold a pen", "a:1 no change"},
		"a:1": {"a:1 little change", "a:1 no change"},
	} {
		inCluster(t, func(t *testing.T, nodes []*node) {
			a, b := nodes[0].till(), nodes[1].till()
			a(zerolog.WarnLevel, "little change")
			line, end := nodes[1].listen("/api/v1/log/live?" + url.Values{"node": {of}, "logger": {"/user/till"}}.Encode())
			defer end()
			require.Equal(t, want[0], line())
			b(zerolog.InfoLevel, "sold a pen")
			time.Sleep(time.Millisecond)
			a(zerolog.InfoLevel, "no change")
			for _, next := range want[1:] {
				require.Equal(t, next, line())
			}
			nodes[0].refuses(404, "no member c:1", "/api/v1/log/live?node=c:1")
			nodes[0].refuses(400, "unknown level", "/api/v1/log/live?level=LOUD")
		})
	}
}

// listen follows a stream of log lines. line waits for the next one.
func (n *node) listen(path string) (line func() string, end func()) {
	ctx, cancel := context.WithCancel(n.t.Context())
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	r.Host = "localhost"
	r.Header.Set("Authorization", "Bearer "+token)
	in, out := io.Pipe()
	go func() {
		n.handler.ServeHTTP(piped{httptest.NewRecorder(), out}, r)
		_ = out.Close()
	}()
	var waiting []string
	text := bufio.NewScanner(in)
	line = func() string {
		for len(waiting) == 0 {
			require.True(n.t, text.Scan())
			if data, ok := strings.CutPrefix(text.Text(), "data: "); ok {
				var body struct {
					Lines  []logLine
					Gap    bool
					Silent map[string]string
				}
				require.NoError(n.t, json.Unmarshal([]byte(data), &body))
				require.Empty(n.t, body.Silent)
				for _, l := range body.Lines {
					waiting = append(waiting, l.Node+" "+l.Message)
				}
			}
		}
		next := waiting[0]
		waiting = waiting[1:]
		return next
	}
	return line, func() {
		cancel()
		_ = in.Close()
		synctest.Wait()
	}
}

// piped is a response that can be read while it is written.
type piped struct {
	*httptest.ResponseRecorder
	out io.Writer
}

func (p piped) Write(b []byte) (int, error) { return p.out.Write(b) }
func (p piped) Flush()                      {}

// Without a token nobody could read the log, so it isn't recorded and costs nothing.
func TestANodeWithoutATokenRefusesToServeItsLog(t *testing.T) {
	inClusterWith(t, management.Config{}, func(t *testing.T, nodes []*node) {
		nodes[0].refuses(403, "token", "/api/v1/log")
	})
}
