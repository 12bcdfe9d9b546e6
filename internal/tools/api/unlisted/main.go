// Unlisted is the last step of the script .ci/api. It reads the incompatible changes that the script
// has found, in the format of api/removed, and fails if that file doesn't accept all of them.
//
//	unlisted FOLDER <CHANGES    # FOLDER contains the file "removed"
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/troupe-go/troupe/internal/testing/frozen"
)

func main() {
	err := errors.New("usage: unlisted FOLDER <CHANGES")
	if len(os.Args) == 2 {
		err = check(os.Args[1], os.Stdin)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func check(folder string, changes io.Reader) error {
	removals, err := frozen.ReadRemovals(folder)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(changes)
	if err != nil {
		return err
	}
	var refused strings.Builder
	for change := range strings.Lines(string(text)) {
		change = strings.TrimSpace(change)
		record, line, _ := strings.Cut(change, ": ")
		if !removals.Accepts(record, line) && (record != "apidiff" || !removals.AcceptsChange(line)) {
			fmt.Fprintf(&refused, "\t%s\n", change)
		}
	}
	if refused.Len() > 0 {
		return fmt.Errorf("these changes break released programs:\n%sUndo them. If they are intended, add the lines of the records "+
			"to api/removed, and then any message of apidiff that remains", &refused)
	}
	return nil
}
