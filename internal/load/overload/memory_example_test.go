package overload_test

import (
	"fmt"
	"runtime"

	"github.com/troupe-go/troupe/internal/load/overload"
)

func ExampleMemoryMeter() {
	meter := overload.NewMemoryMeter()
	runtime.GC()
	needed, collections := meter.Needed()
	fmt.Println("is alive:", needed > 0, "by a collection:", collections > 0)
	if limit := overload.MemoryLimit(); limit > 0 && needed > limit-limit/10 {
		fmt.Println("less than a tenth is left")
	}
	// Output: is alive: true by a collection: true
}
