package dashboardtest

import (
	"flag"
	"testing"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) {
	// The tests mostly wait, so more of them run at once than there are processors.
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	multinode.Main(withoutLeaks{m}, runNode)
}

// withoutLeaks runs the tests, and fails if goroutines remain.
type withoutLeaks struct{ *testing.M }

func (tests withoutLeaks) Run() (code int) {
	goleak.VerifyTestMain(withChromium(tests), goleak.Cleanup(func(exitCode int) { code = exitCode }))
	return code
}

// withChromium runs the tests and then stops their browser.
type withChromium struct{ *testing.M }

func (tests withChromium) Run() int {
	defer shared.stop()
	return tests.M.Run()
}
