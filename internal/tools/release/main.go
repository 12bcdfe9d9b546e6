// Command release makes a commit of this repository installable from outside the checkout.
//
// Inside the checkout, go.work connects the repository's modules. Everywhere else, a module is
// built with its pins: the versions of the other modules that its go.mod requires.
//
//	release pin              update the pins of each changed module to the latest commits
//	release pin -all         also update unchanged modules, so that they pick up a fix in a dependency
//	release pin VERSION      set all pins to VERSION, and print the tags to create
//	release dist [-o FOLDER] [-platforms LIST]
//	                         write HEAD as a file GOPROXY, with binaries and their checksums
//
// The command handles only published modules: all modules of go.work except benchmarks, e2e and
// those in an internal folder. docs/internals/releasing.md describes the procedure.
//
// Modules are processed in dependency order, because updating a module's pins changes its own
// checksum and pseudo-version. Start reading with repository.go, then pin.go.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
)

const defaultPlatforms = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64"

var errUsage = errors.New("want: release pin [-all | VERSION], or release dist [-o FOLDER] [-platforms OS/ARCH,…]")

func main() {
	if err := run(".", os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// run executes a command line in the repository that contains dir.
func run(dir string, args []string, out io.Writer) error {
	if len(args) == 0 {
		return errUsage
	}
	repo, err := openRepository(dir)
	if err != nil {
		return err
	}
	switch {
	case args[0] == "pin" && len(args) == 1:
		return repo.pinCommits(false, out)
	case args[0] == "pin" && len(args) == 2 && args[1] == "-all":
		return repo.pinCommits(true, out)
	case args[0] == "pin" && len(args) == 2:
		return repo.pinVersion(args[1], out)
	case args[0] == "dist":
		flags := flag.NewFlagSet("dist", flag.ContinueOnError)
		folder := flags.String("o", "dist", "`folder` to write, relative to the root of the repository")
		platforms := flags.String("platforms", defaultPlatforms, "`list` of OS/ARCH pairs to build the command for")
		if err := flags.Parse(args[1:]); err != nil || flags.NArg() > 0 {
			return errUsage
		}
		return repo.dist(*folder, strings.FieldsFunc(*platforms, func(r rune) bool { return r == ',' || r == ' ' }), out)
	}
	return errUsage
}
