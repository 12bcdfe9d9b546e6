package netns

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Namespace is a network namespace. It is safe for concurrent use, until Close.
type Namespace struct{ file *os.File }

// New creates a namespace whose loopback interface is up.
func New() (*Namespace, error) {
	file, err := create()
	if err != nil {
		return nil, fmt.Errorf("create a network namespace: %w", err)
	}
	n := &Namespace{file}
	if err := n.IP("link set lo up"); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

// Path returns a path under /proc that identifies the namespace to programs such as ip and nsenter.
func (n *Namespace) Path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), n.file.Fd()) }

// IP runs commands of the program ip in the namespace, such as "link set lo up".
func (n *Namespace) IP(commands ...string) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	return n.Do(func() error {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("ip %q: %w: %s", commands, err, out)
		}
		return nil
	})
}

// Close releases this reference to the namespace. The kernel destroys the namespace once no process
// or socket uses it.
func (n *Namespace) Close() { _ = n.file.Close() }
