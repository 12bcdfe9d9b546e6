package dashboardtest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	browserlog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit"
)

// browser is a window. Any error that it reports fails the test.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu         sync.Mutex
	complaints []string
	lastStatus int64 // status of the latest response
}

// newBrowser opens a window that shares no storage with those of other tests.
func newBrowser(t *testing.T) *browser {
	ctx, cancel := chromedp.NewContext(shared.context(t), chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	b := &browser{t: t, ctx: ctx}
	require.NoError(t, chromedp.Listen(ctx, b.listen))
	_, err := chromedp.Call(ctx, browserlog.Enable, cdp.Empty{})
	require.NoError(t, err)
	_, err = chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	require.NoError(t, err)
	return b
}

// listen handles the events of the window.
func (b *browser) listen(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		b.complaints = append(b.complaints, fmt.Sprint(e.ExceptionDetails.Text, " ", e.ExceptionDetails.Exception.Description))
	case *runtime.EventConsoleAPICalled:
		b.complaints = append(b.complaints, fmt.Sprint("console.", e.Type, " ", e.Args[0].Description))
	case *network.EventResponseReceived:
		b.lastStatus = e.Response.Status
	case *browserlog.EventEntryAdded:
		b.complaints = append(b.complaints, fmt.Sprintf("%s: %s %s", e.Entry.Level, e.Entry.Text, e.Entry.URL))
	}
}

// quiet fails the test if the browser has reported a problem with the page.
func (b *browser) quiet() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	require.Empty(b.t, b.complaints)
}

func (b *browser) run(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	result(b, chromedp.Steps(steps...))
}

// press activates a button through the DOM. A mouse click goes to coordinates, and misses if the page
// is redrawn meanwhile.
func press(selector string) chromedp.Action[chromedp.Void] {
	return chromedp.Evaluate[chromedp.Void](fmt.Sprintf("document.querySelector(%q).click()", selector))
}

// result runs an action and returns its result.
func result[T any](b *browser, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, 3*time.Minute) // a busy machine is slow to open the first page
	defer cancel()
	r, err := chromedp.Run(ctx, action)
	require.NoError(b.t, err)
	return r
}

// named fails the test if a control has no accessible name, which screen readers need.
func (b *browser) named() {
	b.t.Helper()
	tree, err := chromedp.Call(b.ctx, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{})
	require.NoError(b.t, err)
	controls := 0
	for _, n := range tree.Nodes {
		if n.Ignored || n.Role == nil || !slices.Contains([]string{`"button"`, `"link"`, `"combobox"`, `"textbox"`, `"table"`, `"image"`}, string(n.Role.Value)) {
			continue
		}
		controls++
		if n.Name == nil || string(n.Name.Value) == `""` {
			b.t.Errorf("a %s without a name, node %d", n.Role.Value, n.BackendDOMNodeID)
		}
	}
	require.Greater(b.t, controls, 3)
}

// size sets the size of the window, in CSS pixels.
func (b *browser) size(width, height int) {
	b.run(chromedp.EmulateViewport(int64(width), int64(height)))
}

// theme emulates a user who prefers the dark or the light theme.
func (b *browser) theme(name string) {
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}},
	})
	require.NoError(b.t, err)
}

// text returns the visible text of the page.
func (b *browser) text() string {
	return result(b, chromedp.Evaluate[string]("document.body.innerText"))
}

// sees waits until the page shows all the given texts.
func (b *browser) sees(limit time.Duration, want ...string) {
	b.t.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(50 * time.Millisecond) {
		text := b.text()
		missing := slices.DeleteFunc(slices.Clone(want), func(w string) bool { return strings.Contains(text, w) })
		if len(missing) == 0 {
			return
		}
		if time.Now().After(end) {
			b.t.Errorf("after %v the page has no %q:\n%s", limit, missing, text)
			b.quiet()
			b.t.FailNow()
		}
	}
}

// shows waits until the page contains a text the given number of times, and returns how long that took.
func (b *browser) shows(want string, times int) time.Duration {
	b.t.Helper()
	began := time.Now()
	for strings.Count(b.text(), want) < times {
		if time.Since(began) > soon {
			b.quiet()
			b.t.Fatalf("after %v the page doesn't have %q %d times:\n%s", soon, want, times, b.text())
		}
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(began)
}

// settle is the time that a page needs to adapt to a new window size, and to load its shards.
const settle = time.Second

// picture saves what the window shows, if the test keeps artifacts.
func (b *browser) picture(name string) {
	b.t.Helper()
	if flag.Lookup("test.artifacts").Value.String() != "true" {
		return
	}
	time.Sleep(settle)
	png := result(b, chromedp.FullScreenshot(100))
	require.NoError(b.t, os.WriteFile(filepath.Join(b.t.ArtifactDir(), name+".png"), png, 0o644))
}

// open goes to a page of the dashboard that the window shows, as a link would.
func (b *browser) open(fragment string) {
	b.t.Helper()
	b.do(`location.hash = %q`, fragment)
}

// do runs JavaScript, which it formats like fmt.Sprintf.
func (b *browser) do(format string, args ...any) {
	b.t.Helper()
	b.run(chromedp.Evaluate[chromedp.Void]("{" + fmt.Sprintf(format, args...) + "; undefined}"))
}

// value returns the value of a JavaScript expression, which it formats like fmt.Sprintf, as a string.
func (b *browser) value(format string, args ...any) string {
	b.t.Helper()
	return result(b, chromedp.Evaluate[string]("String("+fmt.Sprintf(format, args...)+")"))
}

// awaits waits until a JavaScript expression has the wanted value.
func (b *browser) awaits(want, format string, args ...any) {
	b.t.Helper()
	testkit.Eventually(b.t, soon, func() error {
		if got := b.value(format, args...); got != want {
			return fmt.Errorf("%s is %q, not %q, on this page:\n%s", fmt.Sprintf(format, args...), got, want, b.text())
		}
		return nil
	})
}

// noExceptions is like quiet, but accepts the failed requests that a test has caused.
func (b *browser) noExceptions() {
	b.t.Helper()
	b.mu.Lock()
	b.complaints = slices.DeleteFunc(b.complaints, func(text string) bool { return strings.Contains(text, "Failed to load resource") })
	b.mu.Unlock()
	b.quiet()
}
