package terminal_test

import (
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/examples/internal/terminal"
)

// programVariable makes the processes that package terminal starts run program.
const programVariable = "TROUPE_TERMINAL_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(programVariable) != "" {
		program()
		return
	}
	m.Run()
}

// program prints its name as its address, then its seeds, and runs until its input ends.
func program() {
	fmt.Println("node at", os.Args[2])
	fmt.Println("seeds", os.Args[4])
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func TestTheFirstProcessIsTheSeed(t *testing.T) {
	t.Setenv(programVariable, "1")
	all, err := terminal.Open("ada", "bert")
	require.NoError(t, err)
	defer all.Close()
	seeds, err := all[1].Line(`^seeds (\S+)`)
	require.NoError(t, err)
	require.Equal(t, "ada", seeds)
	require.NoError(t, all[1].Kill())
	_, err = all[1].Line("anything")
	require.ErrorContains(t, err, "bert has ended")
}

func ExampleOpen() {
	run := func() error {
		all, err := terminal.Open("ada", "bert")
		if err != nil {
			return err
		}
		defer all.Close()
		return all[1].Kill()
	}
	_ = run
}
