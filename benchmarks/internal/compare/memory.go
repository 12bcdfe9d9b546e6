package compare

import "runtime"

// Memory is the size of this process's heap and stacks, in bytes. Live counts only the heap's
// objects, whereas InUse includes the unused parts of their spans.
type Memory struct{ Live, InUse uint64 }

// MemoryAfterGC measures the memory after the given number of garbage collections. It takes two to
// free the contents of a sync.Pool.
func MemoryAfterGC(collections int) Memory {
	for range collections {
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return Memory{Live: m.HeapAlloc + m.StackInuse, InUse: m.HeapInuse + m.StackInuse}
}
