package doctor

import (
	"fmt"
	"math"

	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// minOpenFiles is the file descriptor limit below which the doctor warns. It is enough for a node
// in a cluster with a hundred members and some clients.
const minOpenFiles = 4096

var processRules = []rule{
	{"threads", false, "don't set GOMAXPROCS; Go then follows the limit", func(f *facts) string {
		if p := f.process; p.processors > 0 && float64(p.threads) > max(2, math.Ceil(p.processors)) {
			return fmt.Sprintf("GOMAXPROCS is %d, and the container may use %.3g processors: it is throttled, and looks dead meanwhile", p.threads,
				p.processors)
		}
		return ""
	}},
	{"cpu-quota", false, "allow at least one processor, or set no limit", func(f *facts) string {
		if p := f.process.processors; p > 0 && p < 1 {
			return fmt.Sprintf("the container may use %.3g processors: a short burst of work stops it for up to a tenth of a second, "+
				"again and again", p)
		}
		return ""
	}},
	{"memory-unlimited", true, "set GOMEMLIMIT to 90 % of the container's memory", func(f *facts) string {
		if p := f.process; p.groupMemory > 0 && p.memoryLimit == 0 {
			return fmt.Sprintf("the container has %s, and Go has no memory limit: the kernel kills the process before garbage is collected; "+
				"set GOMEMLIMIT=%dMiB", size(p.groupMemory), p.groupMemory/10*9>>20)
		}
		return ""
	}},
	{"memory-limit-high", true, "set GOMEMLIMIT to 90 % of the container's memory", func(f *facts) string {
		if p := f.process; p.groupMemory > 0 && p.memoryLimit > p.groupMemory/100*95 {
			return fmt.Sprintf("GOMEMLIMIT is %s, and the container has %s: the kernel may kill the process", size(p.memoryLimit),
				size(p.groupMemory))
		}
		return ""
	}},
	{"gc-off", true, "set GOMEMLIMIT, or don't set GOGC", func(f *facts) string {
		if f.process.gcEnabled || f.process.memoryLimit > 0 {
			return ""
		}
		return "GOGC is off without GOMEMLIMIT: garbage is never collected"
	}},
	{"open-files", false, "raise the limit (ulimit -n, or LimitNOFILE)", func(f *facts) string {
		if n := f.process.openFiles; n > 0 && n < minOpenFiles {
			return fmt.Sprintf("the process may have %d files and connections open; when there are no more, nobody can connect", n)
		}
		return ""
	}},
	{"receptionist-missing", false, directory.UnreplicatedAdvice, func(f *facts) string {
		if f.work.unreplicated == "" {
			return ""
		}
		return fmt.Sprintf("topics and services of this node, such as %.100q, don't reach other nodes", f.work.unreplicated)
	}},
	{"mailboxes-unlimited", false, "set GOMEMLIMIT, or system.mailboxBytes", func(f *facts) string {
		if !f.work.unbounded || ownaddr.IsLoopback(f.self.Addr) {
			return ""
		}
		return "other machines send to this node, and nothing limits what waits in its mailboxes: one slow actor can fill the memory"
	}},
}
