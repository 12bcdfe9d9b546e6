package contender

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// Size specifies one sample of a workload.
type Size struct {
	Operations int
	// Rate is the number of operations to start per second, whether or not earlier ones have
	// finished. If it is 0, each caller waits for its previous operation.
	Rate int
}

// Workload takes one sample. Its figures are in seconds.
type Workload func(Size) (compare.Figures, error)

// Workloads holds the workloads that a process can run, by their ids.
type Workloads map[string]Workload

// Serve is the main loop of a process that generates load. For each line of in, it runs the named
// workload, and writes the results to out as JSON.
func (all Workloads) Serve(in io.Reader, out io.Writer) error {
	fmt.Fprintln(out, "ready")
	for orders := bufio.NewScanner(in); orders.Scan(); {
		var id string
		var size Size
		if _, err := fmt.Sscan(orders.Text(), &id, &size.Operations, &size.Rate); err != nil {
			return fmt.Errorf("input %q: %w", orders.Text(), err)
		}
		run, ok := all[id]
		if !ok {
			return fmt.Errorf("there is no workload %q", id)
		}
		figures, err := run(size)
		if err != nil {
			return err
		}
		if err := json.NewEncoder(out).Encode(figures); err != nil {
			return err
		}
	}
	return nil
}

// Peer is an actor runtime other than Troupe, in a process that hasn't started remoting yet.
type Peer interface {
	Runtime
	// Host starts the actors that the workloads of a group call from another process. It returns
	// the address to pass to [Runtime.Counter], [Runtime.Uploader] or [Runtime.Entities].
	Host(group string) (string, error)
}

// Main runs the program of a peer, and returns its exit code. The program's arguments are
// VARIANT ROLE GROUP WHERE; start creates the runtime with the settings of that variant.
func Main(start func(variant string) (Peer, error)) int {
	if err := run(start, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func run(start func(variant string) (Peer, error), args []string) error {
	if len(args) != 4 {
		return fmt.Errorf("this program can't run by itself with the arguments %q: use go run ./benchmarks/peers", args)
	}
	variant, role, group, where := args[0], args[1], args[2], args[3]
	peer, err := start(variant)
	if err != nil {
		return err
	}
	if role == "host" {
		addr, err := peer.Host(group)
		if err == nil {
			compare.Serve(addr)
		}
		return err
	}
	all, err := Common(peer, group, where)
	if err != nil {
		return err
	}
	return all.Serve(os.Stdin, os.Stdout)
}
