package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

var update = flag.Bool("update", false, "write what commands print into the pages that show it")

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" { // a terminal runs the test binary in place of the program
		main()
	}
	goleak.VerifyTestMain(m)
}

// handlers maps addresses to the management handlers that can be reached.
type handlers map[string]http.Handler

// RoundTrip passes the request to the handler for its address.
func (h handlers) RoundTrip(r *http.Request) (*http.Response, error) {
	at, ok := h[r.URL.Host]
	if !ok {
		return nil, errors.New("connection refused")
	}
	asked := httptest.NewRequest(r.Method, r.URL.RequestURI(), r.Body)
	asked.Host, asked.Header = r.URL.Host, r.Header
	w := httptest.NewRecorder()
	at.ServeHTTP(w, asked)
	return w.Result(), nil
}

// enter runs a command line as a shell would, and returns its output. Arguments must not contain spaces.
func enter(h http.RoundTripper, line string) string {
	var out bytes.Buffer
	env := map[string]string{"TROUPE_NODE": "http://10.0.0.1:8558", "TROUPE_TOKEN": token}
	sh := shell{out: &out, err: &out, getenv: func(name string) string { return env[name] }, http: h}
	args := strings.Fields(line)[1:]
	for i := range args {
		args[i] = strings.Trim(args[i], "'")
	}
	if code := run(sh, args); code != 0 {
		fmt.Fprintln(&out, "exit status", code)
	}
	return out.String()
}

var console = regexp.MustCompile("(?s)```console\n(.*?)```")

// play enters the commands of a page, and compares their output with the page. It calls before ahead of
// each command.
func play(t *testing.T, page string, h http.RoundTripper, before func(line string)) {
	t.Helper()
	shown, err := os.ReadFile(filepath.FromSlash(page))
	require.NoError(t, err)
	real := console.ReplaceAllStringFunc(string(shown), func(block string) string {
		var b strings.Builder
		b.WriteString("```console\n")
		for line := range strings.Lines(block) {
			if strings.HasPrefix(line, "$ ") {
				before(strings.TrimSpace(line))
				b.WriteString(line + enter(h, line[len("$ "):]))
			}
		}
		return b.String() + "```"
	})
	if *update {
		require.NoError(t, os.WriteFile(filepath.FromSlash(page), []byte(real), 0o644))
		return
	}
	require.Equal(t, string(shown), real, "if this is meant: go test ./cmd/troupe -update")
}

func TestThePageShowsWhatIsPrinted(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		retried := time.After(2 * time.Second) // a request that precedes the coordinator is repeated, and the page shows an age
		s.subscribe()
		<-retried
		play(t, "../../docs/operate/cli.md", s.managements, func(line string) {
			if line == "$ troupe cluster status -node https://10.0.0.2:8558" {
				s.cutOff("10.0.0.3:2551")
			}
			synctest.Wait()
		})
		play(t, "testdata/cluster-status.md", s.managements, func(string) { synctest.Wait() }) // the page has downed a member
	})
}

func TestThePageAboutSagasShowsWhatIsPrinted(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.startCheckouts()
		overviews := 0
		play(t, "../../docs/operate/sagas.md", s.managements, func(line string) {
			if line == "$ troupe saga types" {
				overviews++
				if overviews == 2 { // the section on limits begins
					s.openDesk()
				}
			}
			synctest.Wait()
		})
	})
}

func TestCommandsPrintTheOutputAndErrorsInTheMistakesTranscript(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		play(t, "testdata/mistakes.md", s.managements, func(string) { synctest.Wait() })
	})
}

// The output of these commands differs in each run.
func TestCommandsWithVaryingOutputKeepTheirForm(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		require.Regexp(t, `^troupe \S+ go\S+ \w+/\w+\n$`, enter(s.managements, "troupe version"))
		require.Contains(t, enter(s.managements, "troupe version -json"), `"platform": "`)
		require.Regexp(t, `(?m)^NODE .* SENT .*\n10.0.0.2:2551 +\d+ `, enter(s.managements, "troupe associations"))
	})
}

func TestAnswersOfOtherServersAreExplained(t *testing.T) {
	text := func(status int, body string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = w.Write([]byte(body))
		})
	}
	h := handlers{
		"10.0.0.1:8558": text(200, "<html>"), "web:80": text(404, "<html>"), "moved:80": http.RedirectHandler("http://web:80/", http.StatusFound),
		"tls:80":  text(400, "Client sent an HTTP request to an HTTPS server.\n"),
		"rude:80": text(409, `{"message":"\u001b[31mno\n"}`),
	}
	for line, want := range map[string]string{
		"troupe cluster members":                      "an answer that this version doesn't understand",
		"troupe cluster join a:1":                     "an answer that this version doesn't understand",
		"troupe -node web:80 cluster members":         "http://web:80/cluster/members answers 404 Not Found: is this the management of a node?",
		"troupe -node tls:80 cluster members":         "answers 400 Bad Request: Client sent an HTTP request to an HTTPS server.\n",
		"troupe -node http://a:hunter2@web:80 health": "http://***@web:80/",
		"troupe -node web:80 health":                  "answers 404 Not Found",
		"troupe -node moved:80 cluster status":        "answers 302 Found",
		"troupe -node rude:80 cluster members":        "refuses: \ufffd[31mno\ufffd\nexit status 1\n",
	} {
		got := enter(h, line)
		require.Contains(t, got, want, line)
		require.True(t, strings.HasSuffix(got, "exit status 1\n"), line)
	}
}

func TestClusterEventsPrintsEventsUntilTheStreamEnds(t *testing.T) {
	stream := ": listening\n\nevent: MemberUp\ndata: {\"type\":\"MemberUp\",\"text\":\"up a:1\"}\n\n:\n\n"
	h := handlers{"10.0.0.1:8558": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("type") != "MemberEvent" {
			http.Error(w, `{"message":"too many clients listen already"}`, http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte(stream))
	})}
	end := "troupe: the node has stopped, or can't be reached any more\nexit status 4\n"
	require.Regexp(t, `^20\S+Z  MemberUp             up a:1\n`+end+"$", enter(h, "troupe cluster events MemberEvent"))
	require.Equal(t, `{"type":"MemberUp","text":"up a:1"}`+"\n"+end, enter(h, "troupe cluster events MemberEvent -json"))
	require.Contains(t, enter(h, "troupe cluster events"), "refuses: too many clients listen already\nexit status 1\n")
	require.Contains(t, enter(handlers{}, "troupe cluster events"), "connection refused\nexit status 4\n")
}

// Following the log or the dead letters continues until the node closes the stream or refuses a request.
func TestFollowPrintsLogsAndDeadLettersUntilTheNodeStopsOrRefuses(t *testing.T) {
	asked := 0
	h := handlers{"10.0.0.1:8558": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/cluster/members":
			_, _ = w.Write([]byte(`{"selfNode":"troupe://shop@10.0.0.1:2551"}`))
		case "/api/v1/log/live":
			if r.URL.Query().Get("node") == "10.0.0.1:2551" && r.URL.Query().Get("level") == "WARN" {
				_, _ = w.Write([]byte(": listening\n\nevent: lines\ndata: " + `{"lines":[{"time":"2026-01-02T03:04:05Z","level":"WARN","logger":"/user/till","message":"no ink","fields":{"left":0}}]}` + "\n\n"))
			}
		case "/api/v1/dead-letters":
			all := []string{`{"time":"2026-01-02T03:04:06Z","reason":"actor stopped","message":"int","to":"/user/b"}`, `{"time":"2026-01-02T03:04:05Z","reason":"actor stopped","message":"int","to":"/user/a"}`}
			asked++
			if asked == 3 {
				http.Error(w, `{"detail":"enough"}`, http.StatusForbidden)
				return
			}
			fmt.Fprintf(w, `{"letters":[%s]}`, strings.Join(all[2-asked:], ","))
		}
	})}
	require.Equal(t, "2026-01-02T03:04:05Z  WARN   no ink  actor=/user/till  left=0\ntroupe: the node has stopped, or can't be reached any more\nexit status 4\n",
		enter(h, "troupe log show -follow -level warn"))
	require.Equal(t, "2026-01-02T03:04:05Z  actor stopped  int  to  /user/a\n2026-01-02T03:04:06Z  actor stopped  int  to  /user/b\ntroupe: http://10.0.0.1:8558 refuses: enough\nexit status 1\n",
		enter(h, "troupe deadletters -follow -every 1ms"))
}

func TestDeadLettersShowAsksInWordsButPrintRefsAsNames(t *testing.T) {
	const letters = `{"counts":{"late reply":7,"actor stopped":1,"of a later release":1},"towards":{"late reply":{"b:1":4}},"letters":[
		{"time":"2026-01-02T03:04:06Z","reason":"late reply","message":"int","to":"/temp/1","toDescription":"an ask that has ended","failedNode":"c:1"},
		{"time":"2026-01-02T03:04:05Z","reason":"actor stopped","message":"int","to":"/user/a","from":"/temp/2","fromDescription":"an ask"},
		{"time":"2026-01-02T03:04:04Z","reason":"late reply","message":"int","to":"/temp/3","from":"/user/b"}]}`
	run := func(command string) string {
		answered := false
		return enter(handlers{"10.0.0.1:8558": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if answered { // a refusal ends -follow
				http.Error(w, `{"detail":"enough"}`, http.StatusForbidden)
				return
			}
			answered = true
			_, _ = w.Write([]byte(letters))
		})}, command)
	}
	table := run("troupe deadletters")
	late := adminapi.ReasonNamed("late reply")
	require.Regexp(t, `late reply +7 +`+late.Meaning+`\s+`+late.Advice+`\s+4 of them were meant for b:1`, table)
	require.Regexp(t, `(?m)an ask that has ended +c:1$`, table)
	require.Regexp(t, `of a later release +1 +This release doesn't know`, table)
	require.Contains(t, table, "This is a sample: 3 of 9 dead letters.")
	require.Regexp(t, `(?m)int +an ask that has ended\b`, table)
	require.Regexp(t, `(?m)int +/user/a +an ask$`, table)
	require.Regexp(t, `(?m)int +/temp/3 +/user/b$`, table, "an older node sends no descriptions")
	require.Contains(t, run("troupe deadletters -follow -every 1ms"), "int  to  an ask that has ended\n")
	require.Equal(t, "/temp/1\n/user/a\n/temp/3\n", run("troupe deadletters -o name"))
}

func TestTheOutputFlagSelectsNameYAMLTableOrJSONFormat(t *testing.T) {
	h := handlers{"10.0.0.1:8558": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"singletons":[{"name":"cashier","node":"10.0.0.1:2551","role":"true"},{"name":"clock","epoch":"1.2"}]}`))
	})}
	for format, want := range map[string]string{
		"name":  "cashier\nclock\n",
		"yaml":  "singletons:\n  - name: cashier\n    node: 10.0.0.1:2551\n    role: \"true\"\n  - name: clock\n    epoch: \"1.2\"\n",
		"table": "SINGLETON  NODE           ROLE  EPOCH\ncashier    10.0.0.1:2551  true\nclock      not found            1.2\n",
		"xml":   "troupe: -o is \"xml\": want table, wide, json, yaml or name\nexit status 2\n",
	} {
		require.Equal(t, want, enter(h, "troupe singleton list -o "+format))
	}
	require.Equal(t, enter(h, "troupe singleton list -json"), enter(h, "troupe singleton list -o json"))
}

// Any node answers for the others.
func TestAnyMemberAnswersForTheOthers(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		delete(s.managements, "10.0.0.2:8558") // only the cluster reaches it
		ask := func(line string) string { return enter(s.managements, "troupe -member 10.0.0.2:2551 "+line) }
		require.Contains(t, ask("actor list"), "/user/sales")
		require.NotContains(t, ask("actor list"), "/user/checkout")
		require.Contains(t, ask("cluster members"), "2002  self\n")
		require.Contains(t, ask("top"), "\nON 10.0.0.2:2551 ")
		require.Contains(t, ask("doctor"), "one-seed, 10.0.0.2:2551\n")
		require.Equal(t, "alive  yes\nready  yes\n", ask("health"))
		require.Equal(t, "DEBUG\n", ask("log level DEBUG"))
		require.Contains(t, ask("metrics troupe_projection_events_total"), `projection="sales"`)
		for _, line := range []string{"cluster leave 10.0.0.3:2551 -yes", "cluster join 10.0.0.3:2551", "diagnostics " + filepath.Join(t.TempDir(), "d.zip")} {
			require.Contains(t, ask(line), "leave out -member\nexit status 2\n")
		}
		require.Contains(t, enter(s.managements, "troupe doctor -member 10.0.0.9:2551"), "10.0.0.9:2551 is no member\nexit status 1\n")
	})
}

func TestWideTablesShowExtraColumnsAndShardRanges(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		require.Regexp(t, `^NODE +SHARDS +ENTITIES +WHICH\n10.0.0.1:2551 +\d+ +\d+ +coordinator +\d[\d, -]*\n`, enter(s.managements, "troupe shard show cart -o wide"))
		require.Regexp(t, `^NODE +SHARDS +WHY\n10.0.0.1:2551 +\d[\d, -]* +(placed|moved) `, enter(s.managements, "troupe shard why cart"))
		require.Regexp(t, `^TYPE .* COORDINATOR +ACTIVATED +PASSIVATED .*\ncart `, enter(s.managements, "troupe shard list -o wide"))
		require.Regexp(t, `^NODE .* FAILED +SENT BYTES .*\n10.0.0.2:2551 `, enter(s.managements, "troupe associations -o wide"))
	})
	require.Equal(t, "1-3, 7, 9-10", ranges([]int{1, 2, 3, 7, 9, 10}))
}

func TestTheCheckReadsWhatANodeReads(t *testing.T) {
	const secret = "0123456789abcdefghijklmnopqrstuv"
	secretFile := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secretFile, []byte(secret), 0o600))
	const public = "cluster: {listen: '10.0.0.1:2551'}"
	for name, c := range map[string]struct {
		file, variable, value, flags, complaint string
		code                                    int
	}{
		"the sections of a service": {file: "{store: {url: shop.db}, http: {listen: none}, management: {listen: none}}"},
		"the token's variable":      {file: "management: {writes: true}", variable: "TROUPE_TOKEN", value: token},
		"the secret's variable":     {file: public, variable: "CLUSTER_SECRET", value: secret},
		"flags":                     {file: public, flags: "-secret " + secretFile},
		"a warning":                 {variable: "troupe_store_url", value: "x", complaint: "warning: troupe_store_url: ignored"},
		"no secret":                 {file: public, complaint: "cluster.listen", code: exitFailed},
		"a mistake in a section":    {file: "http: {grace: -1s}", complaint: ":1: http.grace", code: exitFailed},
		"the default address":       {file: "management: {listen: '127.0.0.1:2551'}", complaint: "another port", code: exitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "shop.yaml")
			require.NoError(t, os.WriteFile(file, []byte(c.file), 0o600))
			if c.variable != "" {
				t.Setenv(c.variable, c.value)
			}
			var out, complaints strings.Builder
			code := run(shell{out: &out, err: &complaints, getenv: os.Getenv}, []string{"config", "check", file, "-flags", c.flags})
			require.Equal(t, c.code, code, complaints.String())
			require.Contains(t, complaints.String(), c.complaint)
			require.Equal(t, c.complaint == "", complaints.Len() == 0)
		})
	}
}

func TestConfigCheckReportsEachMistakeWithItsFileAndLine(t *testing.T) {
	good, bad := filepath.Join(t.TempDir(), "good.yaml"), filepath.Join(t.TempDir(), "bad.yaml")
	require.NoError(t, os.WriteFile(good, []byte("cluster: {listen: ':1'}\n"), 0o600))
	require.NoError(t, os.WriteFile(bad, []byte("cluster:\n  lisen: a:1\nmanagement: {writes: yes}\n"), 0o600))
	require.Equal(t, "nothing is wrong\n", enter(handlers{}, "troupe -timeout 1d -json=no config check "+good))
	require.Regexp(t, `bad.yaml:2: .*listen.*\ntroupe: .*bad.yaml:3: management.writes .*\n`+"exit status 1\n$", enter(handlers{}, "troupe config check "+bad))
}

func TestTheStatusOfANodeWithoutAClusterExitsWith3(t *testing.T) {
	h := handlers{"10.0.0.1:8558": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"selfNode":"troupe://shop@10.0.0.1:2551","members":[],"unreachable":[],"oldestPerRole":{}}`))
	})}
	require.Equal(t, "node     10.0.0.1:2551\nmembers\nleader\noldest\ntroupe: the node is in no cluster\nexit status 3\n", enter(h, "troupe cluster status"))
}

func TestHealthReportsARefusedToken(t *testing.T) {
	h := handlers{"10.0.0.1:8558": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v1/health" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})}
	got := enter(h, "troupe health -token outdated")
	require.Contains(t, got, "the token was refused, so findings are missing")
	require.Contains(t, got, "ready  yes")
	require.NotContains(t, got, "exit status")
}

func TestHealthPrintsWhyANodeIsNotReadyAndExitsWith3(t *testing.T) {
	h := handlers{"10.0.0.1:8558": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" {
			http.Error(w, "not healthy: ink: none left", http.StatusInternalServerError)
		}
	})}
	require.Equal(t, "alive  yes\nready  no  ink: none left\ntroupe: the node is not ready\nexit status 3\n", enter(h, "troupe health"))
}

func TestTheDoctorSeesAllNodes(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		delete(s.managements, "10.0.0.2:8558") // nodes ask each other through remoting
		got := enter(s.managements, "troupe doctor")
		require.Contains(t, got, "downing-off critical, all nodes\n  cluster.downing is off, so")
		require.Contains(t, got, "one-seed, all nodes\n  10.0.0.1:2551 is the only seed: while it is down, nobody can join\n  → list at least two seeds")
		require.True(t, strings.HasSuffix(got, "troupe: the doctor has findings\nexit status 3\n"))
		require.Contains(t, enter(s.managements, "troupe doctor -json"), `"rule": "one-seed",`)
	})
}

func TestDiagnosticsWritesAZipFileButDoesNotOverwriteOne(t *testing.T) {
	file := filepath.Join(t.TempDir(), "d.zip")
	inShop(t, func(t *testing.T, s *shop) {
		require.Empty(t, enter(s.managements, "troupe diagnostics "+file))
		require.Contains(t, enter(s.managements, "troupe diagnostics "+file), "file exists", "an older file stays")
	})
	archive, err := zip.OpenReader(file)
	require.NoError(t, err)
	defer archive.Close()
	require.Equal(t, "10.0.0.1_2551/doctor.json", archive.File[0].Name)
}

func TestTheDoctorPrintsEachFindingOnceWithItsNodes(t *testing.T) {
	full := adminapi.Finding{Rule: "open-files", Problem: "few files", Cure: "allow more"}
	twice := adminapi.Finding{Rule: "runs-twice", Critical: true, Problem: "two owners", Cure: "look"}
	all := []examination{{"a:1", []adminapi.Finding{full}, ""}, {"b:1", []adminapi.Finding{full, twice}, ""}, {"c:1", nil, "c:1 can't be reached"}}
	var out bytes.Buffer
	require.NoError(t, tabulate(all, diagnoses(all)).print(&out))
	require.Equal(t, "runs-twice critical, b:1\n  two owners\n  → look\nopen-files, a:1, b:1\n  few files\n  → allow more\nc:1 was not examined: c:1 can't be reached\n", out.String())
	out.Reset()
	require.NoError(t, tabulate(nil, nil).print(&out))
	require.Equal(t, "nothing to change\n", out.String())
}

func TestTheTokenComesFromFlagsVariablesOrAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(file, []byte("from the file\n"), 0o600))
	for _, c := range []struct {
		flags        options
		env          map[string]string
		want, source string
	}{
		{want: "", source: "TROUPE_TOKEN"},
		{env: map[string]string{"TROUPE_TOKEN_FILE": file}, want: "from the file", source: "TROUPE_TOKEN_FILE"},
		{env: map[string]string{"TROUPE_TOKEN_FILE": file, "TROUPE_TOKEN": "env"}, want: "env", source: "TROUPE_TOKEN"},
		{flags: options{tokenFile: file}, env: map[string]string{"TROUPE_TOKEN": "env"}, want: "from the file", source: "-token-file"},
		{flags: options{tokenFile: file, token: "flag"}, want: "flag", source: "-token"},
	} {
		c.flags.node, c.flags.timeout = "https://shop.example/ops/", 1
		got, err := newCall(shell{getenv: func(name string) string { return c.env[name] }}, c.flags)
		require.NoError(t, err)
		require.Equal(t, c.want, got.token)
		require.Equal(t, c.source, got.tokenSource)
		require.Equal(t, "https://shop.example/ops", got.base)
	}
}

func TestCompletionOffersMatchingCommandsAndFlags(t *testing.T) {
	for typed, want := range map[string]string{
		"":                              "cluster shard entity singleton ddata service pubsub persistence lease projection feed outbox saga actor top deadletters askcycles slowturns associations doctor diagnostics profile log config metrics health member-status leader unreachable is-singleton is-available lighthouse new vet version completion help",
		"c":                             "cluster config completion",
		"cluster ":                      "status members join leave down down-unreachable wait prepare-shutdown forget-zone events history",
		"-node a:1 -json cluster l":     "leave",
		"cluster down -":                "-certificate -json -member -node -o -timeout -token -token-file -yes",
		"actor list -node=a:1 -u":       "-under",
		"cluster leave ":                "",
		"health ":                       "",
		"-token ":                       "",
		"-token x -json=false actor sh": "show",
	} {
		require.Equal(t, want, strings.Join(candidates(strings.Split(typed, " ")), " "), typed)
	}
}

func TestAMalformedNodeIsRefusedWithoutItsPassword(t *testing.T) {
	require.Contains(t, enter(handlers{}, "troupe -node a:1/hunter2@web health"), `-node is "***@web"`)
}
