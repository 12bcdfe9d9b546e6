package management

import (
	"bytes"
	"io"
	"math"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	gometrics "runtime/metrics"
	"runtime/pprof"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

type runtimeHandler struct{ sys *actor.System }

// get responds with the Go runtime statistics and the resource limits of this process.
func (h runtimeHandler) get(w http.ResponseWriter, _ *http.Request) {
	memory := h.sys.Memory()
	now := readMetrics(
		"/sched/goroutines:goroutines", "/sched/goroutines/runnable:goroutines", "/sched/threads/total:threads",
		"/gc/heap/goal:bytes", "/gc/gogc:percent", "/memory/classes/total:bytes", "/memory/classes/heap/released:bytes",
		"/cpu/classes/gc/total:cpu-seconds", "/cpu/classes/total:cpu-seconds", "/cpu/classes/idle:cpu-seconds",
	)
	var heap runtime.MemStats
	runtime.ReadMemStats(&heap)
	groupMemory, _ := strconv.ParseInt(strings.TrimSpace(overload.CgroupText(os.ReadFile, "memory.max")), 10, 64)
	body := adminapi.Runtime{
		Time: h.sys.Clock().Now().UTC(), Version: runtime.Version(),
		Goroutines: uint64(now[0]), Runnable: uint64(now[1]), Threads: uint64(now[2]),
		MaxProcs: runtime.GOMAXPROCS(0), Processors: runtime.NumCPU(), GroupProcessors: overload.CgroupProcessors(overload.CgroupText(os.ReadFile, "cpu.max")),
		HeapBytes: heap.HeapAlloc, HeapGoalBytes: uint64(now[3]), TotalBytes: uint64(now[5] - now[6]),
		MemoryLimit: memory.Limit(), GroupMemory: groupMemory,
		GOGC: int64(now[4]), Collections: uint64(heap.NumGC), PauseSeconds: float64(heap.PauseTotalNs) / 1e9,
		CollectShare: now[7] / max(now[8]-now[9], 1e-9), BusySeconds: busySeconds(os.ReadFile), AllocatedBytes: heap.TotalAlloc,
	}
	writeJSON(w, http.StatusOK, body)
}

// readMetrics returns the values of the named Go runtime metrics. The value is 0 for an unknown
// metric, and -1 for a disabled setting, such as GOGC=off.
func readMetrics(names ...string) []float64 {
	samples, values := make([]gometrics.Sample, len(names)), make([]float64, len(names))
	for i, name := range names {
		samples[i].Name = name
	}
	gometrics.Read(samples)
	for i, s := range samples {
		switch s.Value.Kind() {
		case gometrics.KindFloat64:
			values[i] = s.Value.Float64()
		case gometrics.KindUint64:
			values[i] = float64(s.Value.Uint64())
			if s.Value.Uint64() == math.MaxUint64 {
				values[i] = -1
			}
		}
	}
	return values
}

// busySeconds returns the CPU time that this process has used, or 0 if it is unknown. It reads
// /proc/self/stat, because the Go runtime updates its own CPU metrics only at a garbage collection.
func busySeconds(read func(string) ([]byte, error)) float64 {
	stat, _ := read("/proc/self/stat")
	// Skip the program name, which may contain spaces and parentheses.
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) < 13 {
		return 0
	}
	user, _ := strconv.ParseFloat(fields[11], 64)
	system, _ := strconv.ParseFloat(fields[12], 64)
	// The kernel reports these times in ticks of 1/100 s.
	return (user + system) / 100
}

// serveGoroutines responds with the stacks of all goroutines. Identical stacks are listed once,
// with a count.
func serveGoroutines(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_ = pprof.Lookup("goroutine").WriteTo(w, 1) // fails only if the client has disconnected
}

// serveBuild answers with the versions of Go, of the program and of its modules.
func serveBuild(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if info, ok := debug.ReadBuildInfo(); ok {
		_, _ = io.WriteString(w, info.String())
	}
}
