package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/troupe-go/troupe/persistence"
)

// Driver is the [persistence.Driver] for SQLite. It accepts the path of the journal's file, with an
// optional prefix "sqlite:" or "sqlite://". See [Driver.OpenDB] and [Driver.OpenRuntimeDB] for
// where other tables are stored.
//
// To catch configuration mistakes, the prefix is required for a path that looks like a connection
// string or an unexpanded placeholder. It isn't required if the file exists, the path includes an
// existing directory, or it is a plain database file name such as "tenant=a.db".
type Driver struct {
	// Config configures the stores that the driver opens.
	Config Config
}

// Accepts implements [persistence.Driver].
func (Driver) Accepts(url string) bool {
	path := pathOf(url)
	// A connection string such as "host=db dbname=shop" must not become the name of a new file.
	keywords := strings.Contains(path, "host=") || strings.Contains(path, "dbname=")
	scheme, _, found := strings.Cut(path, ":/")
	if path == "" || keywords || found && len(scheme) != 1 { // a single letter is a Windows drive
		return false
	}
	if path != url || !noFileName.MatchString(path) || evidentlyPath(path) {
		return true
	}
	_, err := os.Stat(path)
	return err == nil
}

// evidentlyPath reports whether path, although it resembles a connection string, is clearly a file
// path: it includes an existing directory, or is a plain name with an extension such as ".db".
func evidentlyPath(path string) bool {
	if connectionKeyword.MatchString(path) {
		return false
	}
	dir, _ := filepath.Split(path)
	if dir == "" {
		return databaseName.MatchString(path)
	}
	info, err := os.Stat(dir)
	return err == nil && info.IsDir()
}

var (
	connectionKeyword = regexp.MustCompile(`(?i)(password|pwd|source|filename|database)\s*=|^(jdbc|postgres|postgresql|mysql):`)
	databaseName      = regexp.MustCompile(`(?i)^[^ ;&${%]+\.(db|sqlite3?)$`)
)

// noFileName matches strings that are more likely a configuration mistake than the name of a new
// file.
var noFileName = regexp.MustCompile(`(?i)` +
	`^[\w ]+=|(password|pwd)\s*=` + // a list of keywords, as for libpq, .NET or ODBC
	`|^[^/\\:]{2,}:.*@|@(tcp|unix)\(|^[\w.-]+:\d+(/|$)|^(jdbc|postgres|postgresql|mysql|cassandra):` + // an address without "://"
	`|//[^/]*:.*@|^(postgres|postgresql|mysql|cassandra)//` + // a URL without its colon or its scheme
	`|^["']\s*["']$` + // an empty value whose quotes no shell has removed
	// A placeholder, or a template's output for a missing value.
	`|\$[{(a-z_]|\{\{|^%\w+%$|^(none|null|nil|undefined|<no value>)$`)

func pathOf(url string) string {
	if rest, found := strings.CutPrefix(url, "sqlite:"); found {
		return strings.TrimPrefix(rest, "//")
	}
	return url
}

// OpenStore implements [persistence.Driver].
func (d Driver) OpenStore(_ context.Context, at persistence.Location) (persistence.DurableStore, error) {
	if at.Schema != "" {
		return nil, fmt.Errorf("%w: the schema is %q, but SQLite has no schemas; leave it out, and use one file for each cluster", persistence.ErrInvalid, at.Schema)
	}
	cfg := d.Config
	cfg.Owner, cfg.TakeOverFrom = cmp.Or(at.Owner, cfg.Owner), cmp.Or(at.TakeOverFrom, cfg.TakeOverFrom)
	if at.OnChange != nil {
		cfg.OnChange = at.OnChange
	}
	store, err := Open(pathOf(at.URL), cfg)
	if err != nil {
		return nil, err
	}
	return store, nil
}
