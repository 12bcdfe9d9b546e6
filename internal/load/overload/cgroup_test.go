package overload_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// files maps the paths of a simulated machine's files to their contents.
type files map[string]string

func (f files) read(path string) ([]byte, error) {
	if text, ok := f[path]; ok {
		return []byte(text), nil
	}
	return nil, errors.New("no such file")
}

func Example_cgroup() {
	machine := files{"/proc/self/cgroup": "0::/shop\n", "/sys/fs/cgroup/shop/cpu.max": "150000 100000\n"}
	fmt.Println(overload.CgroupProcessors(overload.CgroupText(machine.read, "cpu.max")))
	// Output: 1.5
}

func TestCgroupTextReadsAFileFromTheCgroupOfThisProcess(t *testing.T) {
	service := files{"/proc/self/cgroup": "9:name=systemd:/x\n0::/app.slice/shop.service\n", "/sys/fs/cgroup/app.slice/shop.service/memory.max": "7\n"}
	require.Equal(t, "7\n", overload.CgroupText(service.read, "memory.max"))
	inside := files{"/proc/self/cgroup": "0::/outside/shop\n", "/sys/fs/cgroup/cpu.max": "max 100000\n"}
	require.Equal(t, "max 100000\n", overload.CgroupText(inside.read, "cpu.max"), "a container sees its own group at the mount point")
	require.Empty(t, overload.CgroupText(inside.read, "memory.max"))
}

func TestCgroupProcessorsIsQuotaOverPeriodOrZeroWithoutALimit(t *testing.T) {
	for text, want := range map[string]float64{"20000 100000\n": 0.2, "max 100000\n": 0, "": 0, "-1 0": 0} {
		require.InDelta(t, want, overload.CgroupProcessors(text), 0, text)
	}
}

func TestLimitsOfCgroupVersion1AreTranslatedToVersion2(t *testing.T) {
	const own, none = "4:memory:/pods/shop\n3:cpuset:/other\n2:cpu,cpuacct:/pods/shop\n0::/\n", "9223372036854771712\n"
	for title, c := range map[string]struct {
		files              files
		memory, cpu, usage string
	}{
		"on the host": {files{
			"memory/memory.limit_in_bytes": none, "memory/pods/shop/memory.limit_in_bytes": "1048576\n",
			"cpu,cpuacct/pods/shop/cpu.cfs_quota_us": "150000\n", "cpu,cpuacct/pods/shop/cpu.cfs_period_us": "100000\n",
			"cpu,cpuacct/pods/shop/cpuacct.usage": "9000000000\n",
		}, "1048576\n", "150000 100000\n", "usage_usec 9000000\n"},
		"in a container": {files{
			"memory/memory.limit_in_bytes": "1048576\n", "cpu/cpu.cfs_quota_us": "50000\n", "cpu/cpu.cfs_period_us": "100000\n", "cpuacct/cpuacct.usage": "2000\n",
		}, "1048576\n", "50000 100000\n", "usage_usec 2\n"},
		"no limits": {files{
			"memory/memory.limit_in_bytes": none, "cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n",
		}, "max\n", "max 100000\n", ""},
		"a parent has the limit": {files{
			"memory/memory.limit_in_bytes": none, "memory/memory.stat": "cache 0\nhierarchical_memory_limit 4096\n",
		}, "4096\n", "", ""},
		"not mounted": {},
	} {
		machine := files{"/proc/self/cgroup": own}
		for name, text := range c.files {
			machine["/sys/fs/cgroup/"+name] = text
		}
		got := []string{overload.CgroupText(machine.read, "memory.max"), overload.CgroupText(machine.read, "cpu.max"), overload.CgroupText(machine.read, "cpu.stat")}
		require.Equal(t, []string{c.memory, c.cpu, c.usage}, got, title)
	}
}
