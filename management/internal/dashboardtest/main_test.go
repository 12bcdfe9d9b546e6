package dashboardtest

import (
	"flag"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// The tests mostly wait, so more of them run at once than there are processors.
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(withChromium{m})
}

// withChromium runs the tests and then stops their browser.
type withChromium struct{ *testing.M }

func (tests withChromium) Run() int {
	defer shared.stop()
	return tests.M.Run()
}
