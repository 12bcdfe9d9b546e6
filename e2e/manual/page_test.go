//go:build linux

package manual

import (
	"fmt"
	"go/format"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const docs = "../../docs"

var (
	// fileBlock is a part of a file. The parts with one name make up the file, in their order on the page.
	fileBlock = regexp.MustCompile("(?s)<!-- file (\\S+) -->\n```\\w*\n(.*?)```")
	// editBlock changes a file before the commands that follow it.
	editBlock    = regexp.MustCompile("(?s)<!-- edit (\\S+) -->\n```diff\n(.*?)```")
	consoleBlock = regexp.MustCompile("(?s)```console\n(.*?)```")
	localAddress = regexp.MustCompile(`127\.0\.0\.1:\d+`)
)

// defaultAddresses are the variables that replace the addresses which a node uses without flags.
var defaultAddresses = []string{
	"TROUPE_CLUSTER_LISTEN=127.0.0.1:2551", "TROUPE_HTTP_LISTEN=127.0.0.1:8080", "TROUPE_MANAGEMENT_LISTEN=127.0.0.1:8558",
}

// A page is a page of the manual, with addresses that nothing else uses.
type page struct {
	name, text string
	env        []string
	// repeated matches the commands that the page tells its reader to repeat until the cluster has settled.
	repeated *regexp.Regexp
}

func readPage(t *testing.T, name string, free *addresses) page {
	text, err := os.ReadFile(filepath.Join(docs, name))
	require.NoError(t, err)
	defaults := strings.Join(defaultAddresses, " ")
	replacer := free.replacing(t, localAddress.FindAllString(string(text)+defaults, -1))
	p := page{name: name, text: replacer.Replace(string(text))}
	// A program that calls Start has its addresses in its source, and variables would override them.
	if !strings.Contains(p.text, "troupe.Start(") {
		p.env = strings.Fields(replacer.Replace(defaults))
	}
	p.env = append(p.env, "no_proxy="+free.host+","+os.Getenv("no_proxy"))
	if strings.Contains(p.text, "repeat a query until") {
		p.repeated = regexp.MustCompile(`^(troupe (cluster|persistence)|curl -s 127)`)
	}
	return p
}

// addresses hands out ports on a loopback address that belongs to this process. The ports lie below the range
// that the kernel hands out.
type addresses struct {
	host string
	port int
}

func newAddresses() *addresses {
	pid := os.Getpid() // at most 22 bits
	return &addresses{host: fmt.Sprintf("127.%d.%d.%d", 128+pid>>16, pid>>8&255, pid&255), port: 20000}
}

// replacing returns a Replacer that maps the given addresses to free ones, preserving their sort order.
func (a *addresses) replacing(t *testing.T, used []string) *strings.Replacer {
	var pairs []string
	for used = slices.Compact(slices.Sorted(slices.Values(used))); len(used) > 0; a.port++ {
		require.Less(t, a.port, 32000, "no free ports")
		l, err := net.Listen("tcp", net.JoinHostPort(a.host, strconv.Itoa(a.port)))
		if err == nil {
			pairs, used = append(pairs, used[0], l.Addr().String()), used[1:]
			require.NoError(t, l.Close())
		}
	}
	return strings.NewReplacer(pairs...)
}

// generates reports whether the page begins with troupe new. Its files then replace the generated ones, so they
// can't be written, or built, before its commands run.
func (p page) generates() bool { return strings.Contains(p.text, "\n$ troupe new ") }

// writeFiles writes the files that the page shows into a folder.
func (p page) writeFiles(t *testing.T, dir string) {
	parts := map[string][]string{}
	for _, block := range fileBlock.FindAllStringSubmatch(p.text, -1) {
		parts[block[1]] = append(parts[block[1]], block[2])
	}
	require.NoError(t, os.MkdirAll(dir, 0o755))
	for name, blocks := range parts {
		text := strings.Join(blocks, "\n")
		if filepath.Ext(name) == ".go" {
			formatted, err := format.Source([]byte(text))
			require.NoError(t, err, "%s of %s", name, p.name)
			require.Equal(t, string(formatted), text, "%s of %s isn't formatted", name, p.name)
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
}

// applyDiff edits a file. The parts of the diff are separated by a line with an ellipsis, and each must fit in one place.
func applyDiff(t *testing.T, file, diff string) {
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	text := string(content)
	for part := range strings.SplitSeq(diff, "…\n") {
		var before, after string
		for line := range strings.Lines(part) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}
		require.Equal(t, 1, strings.Count(text, before), "%s must contain this once:\n%s", file, before)
		text = strings.Replace(text, before, after, 1)
	}
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
}

// follow enters the commands of the page. Each must succeed, and print what the page shows, if the page shows anything.
func (p page) follow(t *testing.T, enter shell) {
	blocks := consoleBlock.FindAllStringSubmatchIndex(p.text, -1)
	require.NotEmpty(t, blocks, "the page shows no command")
	done := 0 // length of the text that has been followed
	for _, block := range blocks {
		if p.generates() {
			dir, _ := enter("pwd")
			page{name: p.name, text: p.text[:block[0]]}.writeFiles(t, strings.TrimSpace(dir))
		}
		for _, edit := range editBlock.FindAllStringSubmatch(p.text[done:block[0]], -1) {
			dir, _ := enter("pwd")
			applyDiff(t, filepath.Join(strings.TrimSpace(dir), edit[1]), edit[2])
		}
		done = block[1]
		for _, step := range strings.Split("\n"+strings.TrimSpace(p.text[block[2]:block[3]]), "\n$ ")[1:] {
			command, want, _ := strings.Cut(step, "\n")
			began, pattern := time.Now(), outputPattern(want)
			repeat := p.repeated != nil && p.repeated.MatchString(command)
			got, ok := enter(command)
			for repeat && !(ok && pattern.MatchString(got)) && time.Since(began) < 2*time.Minute {
				time.Sleep(500 * time.Millisecond)
				got, ok = enter(command)
			}
			if !ok || !pattern.MatchString(got) {
				logs, _ := enter("tail -n 30 *.log")
				t.Fatalf("$ %s\nprinted (success: %t)\n%swant\n%s\n\nlogs:\n%s", command, ok, got, want, logs)
			}
			t.Logf("%4.1f s  %s", time.Since(began).Seconds(), command)
		}
	}
}

// outputPattern matches the output that a page shows. An ellipsis stands for the rest of a line, or alone for any lines.
// An indented line matches with any indentation.
func outputPattern(want string) *regexp.Regexp {
	if want == "" {
		return regexp.MustCompile("")
	}
	pattern := "^"
	for line := range strings.SplitSeq(want, "\n") {
		if line == "…" {
			pattern += `(.*\n)*`
			continue
		}
		if strings.HasPrefix(line, " ") {
			pattern += `[ \t]*`
		}
		words := regexp.QuoteMeta(strings.Join(strings.Fields(line), " "))
		pattern += strings.NewReplacer(" … ", ".*", " …", ".*", "… ", ".*", " ", `[ \t]+`).Replace(words) + `\n`
	}
	return regexp.MustCompile(pattern + "$")
}

func TestOutputMustBeWhatThePageShows(t *testing.T) {
	for _, c := range []struct {
		shown, printed string
		matches        bool
	}{
		{"a\nb", "a\nb\n", true},
		{"a\nb", "a\nc\n", false},
		{"a", "a\nb\n", false},
		{"b", "a\nb\n", false},
		{"a\n…\nd", "a\nb\nc\nd\n", true},
		{"ok  shop …", "ok \tshop\t0.1s\n", true},
		{"ok …", "ok\nFAIL\n", false},
		{"  a", "\t a\n", true},
		{"a", "  a\n", false},
		{"a.c", "abc\n", false},
	} {
		require.Equal(t, c.matches, outputPattern(c.shown).MatchString(c.printed), "%q and %q", c.shown, c.printed)
	}
}
