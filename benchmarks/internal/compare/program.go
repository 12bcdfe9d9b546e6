package compare

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
)

// Flags holds the command-line flags that all comparative benchmarks share.
type Flags struct {
	Runs, Scale int
	Only        string
	// One is set only in a child process. It names the workload and the implementation to measure,
	// separated by commas.
	One string
}

// Define registers the flags with package flag. The parameter only is the help text of the flag
// -only.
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

// Measure calls measure for each workload in all, and returns the combined table rows. It prints
// the id of each finished workload to standard error.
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

// RunWithHosts starts the given number of host processes, and then calls [Run] for a process that
// joins their cluster. Every process receives args, and a -to flag with the addresses of the hosts
// that were started before it. The hosts also receive -serve.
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

// Addrs splits the value of the flag -to into its comma-separated addresses.
func Addrs(to string) []string {
	return strings.FieldsFunc(to, func(r rune) bool { return r == ',' })
}
