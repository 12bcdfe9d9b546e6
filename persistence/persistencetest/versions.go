package persistencetest

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
)

var updateEvents = flag.Bool("events.update", false, "write the events that are stored differently than before to a new file")

// Versions checks that the current program can decode the events that its earlier versions stored.
// dir holds one file of encoded events for each version: 1.events, 2.events and so on. Versions
// returns the decoded events of each file, oldest version first. Check that they have the expected
// effect, for example by passing them to [Replay].
//
// samples are events as the current program creates them. Pass at least one of each type, with no
// field left zero. The test fails if their encoding differs from the newest file. If the change is
// intended, generate a new file and commit it:
//
//	go test ./shop -run Versions -events.update
//
// Versions never changes an existing file. Delete a file only if no journal can still contain
// events of that version. To check snapshots or durable states, pass states as samples. adapters
// may be nil.
func Versions[E any](t testing.TB, dir string, reg *codec.Registry, adapters *persistence.Adapters, samples ...E) [][]E {
	t.Helper()
	return versions(t, dir, reg, adapters, *updateEvents, samples)
}

func versions[E any](t testing.TB, dir string, reg *codec.Registry, adapters *persistence.Adapters, update bool, samples []E) [][]E {
	t.Helper()
	files, err := readVersions(dir)
	if err != nil {
		t.Fatal(err)
	}
	today := encodeSamples(t, reg, adapters, samples)
	next := filepath.Join(dir, fmt.Sprintf("%d.events", len(files)+1))
	switch changes := compareVersions(files, today); {
	case changes == "":
	case update:
		if err := writeVersion(next, today); err != nil {
			t.Fatal(err)
		}
		t.Logf("wrote %s: keep it", next)
		files = append(files, today)
	default:
		t.Errorf("%s\nIf this is intended, run the test with -events.update, which writes %s.", changes, next)
	}
	var all [][]E
	for i, file := range files {
		all = append(all, decodeVersion[E](t, reg, adapters, fmt.Sprintf("%d.events", i+1), file))
	}
	return all
}

func encodeSamples[E any](t testing.TB, reg *codec.Registry, adapters *persistence.Adapters, samples []E) (stored []persistence.Event) {
	t.Helper()
	for i, sample := range samples {
		name, payload, err := adapters.Encode(codec.Scope{Registry: reg}, sample)
		if err != nil {
			t.Fatalf("sample %d: %v", i+1, err)
		}
		stored = append(stored, persistence.Event{Seq: uint64(i + 1), Name: name, Payload: payload})
	}
	return stored
}

func decodeVersion[E any](t testing.TB, reg *codec.Registry, adapters *persistence.Adapters, file string, stored []persistence.Event) (events []E) {
	t.Helper()
	for _, e := range stored {
		e.PersistenceID = file // so that decoding errors name the file
		values, err := adapters.Decode(codec.Scope{Registry: reg}, e)
		if err != nil {
			t.Errorf("today's program can't read %v", err)
		}
		for _, value := range values {
			event, ok := value.(E)
			if !ok {
				t.Errorf("event %d of %q (%s) is a %T today, which is no event of this kind", e.Seq, file, e.Name, value)
				continue
			}
			events = append(events, event)
		}
	}
	return events
}

// compareVersions describes the first difference between today, the currently encoded samples, and
// the newest of files. It returns "" if they are equal.
func compareVersions(files [][]persistence.Event, today []persistence.Event) string {
	if len(files) == 0 {
		return "There are no stored events to compare with."
	}
	newest := files[len(files)-1]
	for i := range max(len(newest), len(today)) {
		was, is := "nothing", "nothing"
		if i < len(newest) {
			was = line(newest[i])
		}
		if i < len(today) {
			is = line(today[i])
		}
		if was != is {
			return fmt.Sprintf("Event %d is stored differently than in %d.events:\n\twas %s\n\tis  %s", i+1, len(files), was, is)
		}
	}
	return ""
}

// line formats e as a line of an .events file: its name and its quoted payload.
func line(e persistence.Event) string { return e.Name + " " + strconv.QuoteToASCII(string(e.Payload)) }

const versionHead = "# Events as one version of the program stored them. Journals still contain such events: never change this file.\n"

func writeVersion(file string, events []persistence.Event) error {
	var text bytes.Buffer
	text.WriteString(versionHead)
	for _, e := range events {
		text.WriteString(line(e) + "\n")
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(text.Bytes())
	return errors.Join(err, f.Close())
}

// versionMax is the size limit of a file of recorded events in bytes.
const versionMax = 1 << 30

func readVersions(dir string) (files [][]persistence.Event, err error) {
	for {
		file := filepath.Join(dir, fmt.Sprintf("%d.events", len(files)+1))
		text, err := setting.ReadText(file, versionMax)
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return nil, err
		}
		events, err := parseVersion(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		files = append(files, events)
	}
	all, err := filepath.Glob(filepath.Join(dir, "*.events"))
	if err == nil && len(all) != len(files) {
		err = fmt.Errorf("%d files in %s, but %d.events is missing: bring it back", len(all), dir, len(files)+1)
	}
	return files, err
}

func parseVersion(text string) (events []persistence.Event, err error) {
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(l string) bool {
		return strings.TrimSpace(l) == "" || strings.HasPrefix(l, "#")
	})
	for i, l := range lines {
		name, quoted, _ := strings.Cut(strings.TrimSpace(l), " ")
		payload, err := strconv.Unquote(quoted)
		if err != nil {
			return nil, fmt.Errorf("event %d isn't a name and a quoted payload: %.100q", i+1, l)
		}
		events = append(events, persistence.Event{Seq: uint64(i + 1), Name: name, Payload: []byte(payload)})
	}
	return events, nil
}
