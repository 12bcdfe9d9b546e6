package dashboardtest

import (
	"context"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// shared is the Chromium of all tests. Starting Chromium costs more than most tests do.
var shared chromium

// chromium is a browser process that starts at its first use.
type chromium struct {
	once sync.Once
	ctx  context.Context
	err  error
	end  func()
}

// context returns the parent context for windows.
func (c *chromium) context(t *testing.T) context.Context {
	program := chromiumPath(t)
	c.once.Do(func() {
		options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.WSURLReadTimeout(2*time.Minute))
		options = append(options, chromedp.Env("TMPDIR="+servertest.ShortTempDir())) // Chromium creates a socket there
		if os.Geteuid() == 0 {
			options = append(options, chromedp.NoSandbox) // Chromium has none for root
		}
		allocator, end := chromedp.NewExecAllocator(context.Background(), options...)
		c.ctx, _ = chromedp.NewContext(allocator) // ends with the allocator
		c.end = end
		_, c.err = chromedp.Run(c.ctx, chromedp.Steps())
	})
	require.NoError(t, c.err)
	return c.ctx
}

// stop ends the process, if it has started, and waits for it.
func (c *chromium) stop() {
	if c.ctx != nil {
		_ = chromedp.Cancel(c.ctx)
		c.end()
	}
}

// chromiumPath returns the path of the browser. Without one the test is skipped; with CI=true it
// fails.
func chromiumPath(t *testing.T) string {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "headless-shell"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	servertest.Missing(t, "Chromium", servertest.Debian("chromium"))
	return ""
}
