package migration

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"strings"
)

// Kind specifies when a script is applied, and whether earlier releases can still use the database
// afterwards.
type Kind uint8

const (
	// Base scripts, named 0001_topic.sql, make the schema that every supported release knows. Opening a
	// store applies them. No more are added.
	Base Kind = iota
	// Expand scripts, named 0006_topic.expand.sql, keep earlier releases working. Opening a store
	// applies them, even if a Contract script with a lower number is pending.
	Expand
	// Contract scripts, named 0007_topic.contract.sql, lock out the releases that don't know them.
	// Only an operator applies them, by finalizing the schema.
	Contract
)

// Script is one migration.
type Script struct {
	// Version is the number of the script, from 1.
	Version int
	Name    string
	// Kind is derived from the suffix of the script's file name.
	Kind Kind
	// SQL is the text of the file, with Unix line endings.
	SQL string
	// Checksum is the SHA-256 of SQL, in hexadecimal.
	Checksum string
}

// Load returns the scripts in the folder "migrations" of fsys, in order.
func Load(fsys fs.FS) ([]Script, error) {
	names, err := fs.Glob(fsys, "migrations/*.sql") // Glob returns the names in sorted order
	if err != nil {
		return nil, err
	}
	var all []Script
	for i, name := range names {
		text, err := fs.ReadFile(fsys, name)
		if err != nil {
			return nil, err
		}
		s := Script{Version: i + 1, Name: path.Base(name), SQL: strings.ReplaceAll(string(text), "\r\n", "\n")}
		s.Checksum = fmt.Sprintf("%x", sha256.Sum256([]byte(s.SQL)))
		switch {
		case !strings.HasPrefix(s.Name, fmt.Sprintf("%04d_", s.Version)):
			return nil, fmt.Errorf("migration %s: want number %04d", s.Name, s.Version)
		case strings.HasSuffix(s.Name, ".expand.sql"):
			s.Kind = Expand
		case strings.HasSuffix(s.Name, ".contract.sql"):
			s.Kind = Contract
		case i > 0 && all[i-1].Kind != Base:
			return nil, fmt.Errorf("migration %s: want a name that ends in .expand.sql or .contract.sql", s.Name)
		}
		all = append(all, s)
	}
	return all, nil
}

// State holds a database's record of its applied migrations. The zero State is an empty database.
type State struct {
	// Version is the highest script number in the version table. A release that doesn't know that
	// script refuses the database.
	Version int
	// Checksums holds the recorded checksum of each applied script, by script number.
	Checksums map[int]string
}

// Applied reports whether s has been applied to the database.
func (st State) Applied(s Script) bool {
	if s.Kind == Expand {
		return st.Checksums[s.Version] != ""
	}
	return s.Version <= st.Version
}

// Pending returns the scripts in all that have the given kind and haven't been applied.
func (st State) Pending(all []Script, kind Kind) []Script {
	var pending []Script
	for _, s := range all {
		if s.Kind == kind && !st.Applied(s) {
			pending = append(pending, s)
		}
	}
	return pending
}

// Unrecorded returns the scripts that were applied by a release that recorded no checksums.
func (st State) Unrecorded(all []Script) []Script {
	var unrecorded []Script
	for _, s := range all {
		if st.Applied(s) && st.Checksums[s.Version] == "" {
			unrecorded = append(unrecorded, s)
		}
	}
	return unrecorded
}

// Verify returns an error if a script's checksum differs from the one recorded when it was applied.
// table is the name of the checksum table, for the error message.
func (st State) Verify(all []Script, table string) error {
	for _, s := range all {
		if sum := st.Checksums[s.Version]; sum != "" && sum != s.Checksum {
			return fmt.Errorf("migration %d was applied with checksum %s, but %s of this program has checksum %s: "+
				"one of the two builds has a modified migration; run the build that migrated the database, or make the tables match %[3]s "+
				"and then run UPDATE %[5]s SET checksum = '%[4]s' WHERE version = %[1]d", s.Version, sum, s.Name, s.Checksum, table)
		}
	}
	return nil
}

// Names returns the names of scripts.
func Names(scripts []Script) []string {
	var names []string
	for _, s := range scripts {
		names = append(names, s.Name)
	}
	return names
}
