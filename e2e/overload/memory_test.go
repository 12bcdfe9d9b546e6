package overload_test

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// memoryLimit is GOMEMLIMIT of each node.
const memoryLimit = 96 << 20

// memoryShareMax is the share of memoryLimit that a node must stay below. A bound of 1 would prove
// little, because Go's collector alone keeps a flooded node just under the limit, at about 0.96.
// Troupe must do better, and leave headroom for the executable and the kernel's buffers.
//
// With that headroom, the flood of tells takes its node to about 0.67. The figure is about 0.76 if
// the flooded entity happens to live on the node whose port the previous row has filled.
const memoryShareMax = 0.85

var anonymousResident = regexp.MustCompile(`RssAnon:\s*(\d+) kB`)

// limitedMemory returns the resident bytes that GOMEMLIMIT covers, given the text of a process's
// status file on Linux. It counts only anonymous memory, such as the heap and the stacks. The other
// resident pages belong to the executable. They amount to a quarter of memoryLimit, and grow with
// everything that any test of this package imports, because the nodes run the test binary.
func limitedMemory(status []byte) (bytes int, ok bool) {
	found := anonymousResident.FindSubmatch(status)
	if found == nil {
		return 0, false
	}
	kB, err := strconv.Atoi(string(found[1]))
	return kB << 10, err == nil
}

func TestTheMeasuredMemoryLeavesOutTheExecutable(t *testing.T) {
	bytes, ok := limitedMemory([]byte("VmRSS:\t  102400 kB\nRssAnon:\t   74752 kB\nRssFile:\t   27648 kB\n"))
	require.True(t, ok)
	require.Equal(t, 73<<20, bytes)

	_, ok = limitedMemory([]byte("State:\tZ (zombie)\n"))
	require.False(t, ok, "a process that has exited must not pass as one that uses no memory")
}
