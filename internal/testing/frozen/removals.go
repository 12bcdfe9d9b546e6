package frozen

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	modulePath = "github.com/troupe-go/troupe"
	// apidiffRecord stands in place of a record's name before a message of apidiff.
	apidiffRecord = "apidiff"
)

// Removals holds the entries of the file api/removed, which lists what the newest release has and the
// working tree may lack. The file describes its own format.
type Removals []removal

type removal struct {
	record string
	line   string // empty if the whole record is removed
}

// ReadRemovals reads the file "removed" in the folder of the records. A missing file lists nothing.
func ReadRemovals(folder string) (Removals, error) {
	text, err := os.ReadFile(filepath.Join(folder, "removed"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all Removals
	for _, entry := range split(text) {
		entry = strings.TrimSpace(entry)
		if entry == "" || strings.HasPrefix(entry, "#") {
			continue
		}
		record, line, _ := strings.Cut(entry, ": ")
		if !strings.HasSuffix(record, ".txt") && (record != apidiffRecord || line == "") {
			return nil, fmt.Errorf("api/removed: %q must begin with the name of a record, or with \"apidiff: \"", entry)
		}
		all = append(all, removal{record, line})
	}
	return all, nil
}

// Accepts reports whether a line may be missing from a record.
func (r Removals) Accepts(record, line string) bool {
	return slices.Contains(r, removal{record, line}) || slices.Contains(r, removal{record: record})
}

// AcceptsChange reports whether an incompatible change that apidiff has found is a listed one. The
// message must name its package relative to the root module, as in "./saga.Config.Name: removed".
func (r Removals) AcceptsChange(message string) bool {
	if r.Accepts(apidiffRecord, message) {
		return true
	}
	subject, _, _ := strings.Cut(message, ": ")
	if path, ok := strings.CutPrefix(subject, "package "); ok {
		return r.Accepts(RecordOf(path), "")
	}
	subject, _, _ = strings.Cut(receiverSyntax.ReplaceAllString(subject, ""), ", method set of ")
	record, name := RecordOf(modulePath), subject
	if rest, ok := strings.CutPrefix(subject, "./"); ok {
		var folder string
		folder, name, _ = strings.Cut(rest, ".")
		record = RecordOf(modulePath + "/" + folder)
	}
	return slices.ContainsFunc(r, func(listed removal) bool {
		return listed.record == record && (listed.line == "" || declaredName(listed.line) == name)
	})
}

var (
	// receiverSyntax matches what distinguishes a receiver such as (*T[M]) from the name of its type.
	receiverSyntax = regexp.MustCompile(`[(*)]|\[[^\]]*\]`)
	// declaration matches a line of a package's record. It captures the declared name or the
	// receiver, and then the name of the method or field, if the line describes one.
	declaration = regexp.MustCompile(`^\w+ \(?\*?(\w+)(?:(?:\)| struct, embeds| struct,| interface,) \*?(?:\w+\.)?(\w+))?`)
)

// declaredName returns the name that a line of a package's record describes, such as F or T.Field.
func declaredName(line string) string {
	m := declaration.FindStringSubmatch(strings.TrimSuffix(line, ", which only this package implements"))
	if m == nil {
		return ""
	}
	return strings.TrimSuffix(m[1]+"."+m[2], ".")
}

// RecordOf returns the name of a package's file in the folder api.
func RecordOf(importPath string) string {
	if importPath == modulePath {
		return "troupe.txt"
	}
	return strings.ReplaceAll(strings.TrimPrefix(importPath, modulePath+"/"), "/", ".") + ".txt"
}

// CheckRemovals returns an error if the file "removed" in folder lists something that the records
// still have, or that the newest release never had. Such an entry would let a later removal pass
// unnoticed. Without the git history, only the first kind is found.
func CheckRemovals(folder string) error {
	all, err := ReadRemovals(folder)
	if err != nil {
		return err
	}
	type versions struct {
		released, current []string
		unknown           error
	}
	records := map[string]versions{}
	for _, r := range all {
		if r.record == apidiffRecord {
			continue
		}
		v, ok := records[r.record]
		if !ok {
			var unreadable error
			v.current, unreadable = recordedLines(folder, r.record)
			if unreadable != nil {
				return unreadable
			}
			v.released, v.unknown = releasedLines(folder, r.record)
			records[r.record] = v
		}
		isListed := func(line string) bool { return r.line == "" || r.line == line }
		entry := strings.TrimSuffix(r.record+": "+r.line, ": ")
		switch {
		case slices.ContainsFunc(v.current, isListed):
			err = errors.Join(err, fmt.Errorf("api/removed lists %q, which is still recorded: run make api, or delete the entry", entry))
		case v.unknown == nil && !slices.ContainsFunc(v.released, isListed):
			err = errors.Join(err, fmt.Errorf("api/removed lists %q, which the newest release doesn't have: delete the entry", entry))
		}
	}
	return err
}
