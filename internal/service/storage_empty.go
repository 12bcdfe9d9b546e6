package service

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
)

// An empty value for the store's location usually comes from an unset shell variable, or from a
// template that lacks a value. The node then falls back to a default. If it created a store there, it
// would answer from empty data, and acknowledge writes that the next correct start doesn't find. So
// an empty value may select a store that exists, but never creates one.

// storeSources describes what the configuration file, the environment and the flags have said about
// the store.
type storeSources struct {
	initial StoreSettings         // the values before the flags and Options.Configure were applied
	flags   map[string]string     // values of the built-in flags that were given, by name
	empty   map[string]string     // for each key with an empty value, the place of that value
	isSet   func(key string) bool // reports whether the file or a variable has set a key
}

// refuseNewStore returns an error if, because of an empty value, a node with the final settings s
// would create an SQLite file. Only the database knows whether a schema exists, so [OpenStorage]
// handles an empty schema.
func (from storeSources) refuseNewStore(name string, s StoreSettings, drivers []persistence.Driver) error {
	if len(drivers) == 0 {
		return nil
	}
	for _, c := range []struct{ place, url string }{
		{from.emptyPlace("store.url", "data", from.initial.URL, s.URL), cmp.Or(setting.Trim(s.URL), defaultStore(name, drivers))},
		{from.emptyPlace("store.sql", "sql", from.initial.SQL, s.SQL), setting.Trim(s.SQL)},
	} {
		if c.place != "" && isNewFile(c.url) {
			return fmt.Errorf("%s is empty: name a database or a file, or leave it out to create %s; %w", c.place, c.url, ErrUsage)
		}
	}
	return nil
}

// emptyPlace returns the flag, the variable or the line of the file that gives a setting an empty
// value. It returns "" if there is none, or if another source has named the final value, which then
// isn't a default.
func (from storeSources) emptyPlace(key, flag, initial, final string) string {
	value, isGiven := from.flags[flag]
	switch {
	case setting.Trim(final) != "" && (final != initial || from.isSet(key) || setting.Trim(value) != ""):
		return ""
	case isGiven && setting.Trim(value) == "":
		return "-" + flag
	}
	return from.empty[key]
}

// databaseLocation matches a URL, and a connection string that begins with a keyword.
var databaseLocation = regexp.MustCompile(`://|^[\w ]+=`)

// isNewFile reports whether url, the location of a store, is the path of a file that doesn't exist
// yet.
func isNewFile(url string) bool {
	path, isSQLite := strings.CutPrefix(url, "sqlite:")
	if isSQLite {
		path = strings.TrimPrefix(path, "//")
	} else if url == "" || url == none || databaseLocation.MatchString(url) {
		return false
	}
	_, err := os.Stat(path)
	return err != nil
}
