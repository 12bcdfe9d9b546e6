package setting_test

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

func ExampleSame() {
	fmt.Println(setting.Same(setting.JoinDowning, "down-all(stable-after=1m0s unstable-for=0s)", "down-all(stable-after=60s)"))
	// Output: true
}
