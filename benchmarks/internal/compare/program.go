package compare

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
)

// Flags are the flags that all benchmarks with contenders have.
type Flags struct {
	Runs, Scale int
	Only        string
	// One is the workload and the contender that a child process runs, separated by commas.
	One string
}

// Define defines the flags. only is the help of -only.
func (f *Flags) Define(only string) {
	flag.IntVar(&f.Runs, "runs", 5, "runs of every workload and contender, each in fresh processes")
	flag.IntVar(&f.Scale, "scale", 1, "divide the sizes of the workloads")
	flag.StringVar(&f.Only, "only", "", only+"; empty: all")
	flag.StringVar(&f.One, "one", "", "internal: run this workload,contender and print its figures")
}

// Main parses the flags and runs the program. It returns the exit code.
func (f *Flags) Main(name string, program func() error) int {
	flag.Parse()
	err := errors.New("-runs and -scale must be above zero")
	if f.Runs > 0 && f.Scale > 0 {
		err = program()
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		return 1
	}
	return 0
}

// Measure returns the rows of all workloads, and shows its progress by their ids.
func Measure[W, R any](all []W, id func(W) string, measure func(W) ([]R, error)) (rows []R, err error) {
	for _, w := range all {
		more, err := measure(w)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", strings.TrimSpace(id(w)), err)
		}
		rows = append(rows, more...)
		fmt.Fprint(os.Stderr, id(w), " ")
	}
	fmt.Fprintln(os.Stderr)
	return rows, nil
}

// RunWithHosts is [Run] for a process that joins a cluster of hosts. All processes get args, and with
// -to the addresses of the hosts before them. The hosts also get -serve.
func RunWithHosts(hosts int, env []string, args ...string) (Figures, error) {
	var addrs []string
	for range hosts {
		addr, stop, err := Start(env, append([]string{"-serve", "-to", strings.Join(addrs, ",")}, args...)...)
		if err != nil {
			return nil, err
		}
		defer stop()
		addrs = append(addrs, addr)
	}
	return Run(env, append([]string{"-to", strings.Join(addrs, ",")}, args...)...)
}

// Addrs returns the addresses in the value of -to.
func Addrs(to string) []string {
	return strings.FieldsFunc(to, func(r rune) bool { return r == ',' })
}
