package sqlite

import (
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// survey describes the two database files next to a journal, ".tables.db" and ".runtime.db": what
// the journal has recorded about them, and what they actually contain. Both descriptions are read
// under the journal's write lock.
type survey struct {
	record
	path            string // path of the journal's file
	tables, runtime contents
}

// surveyTables inspects the application's database file, and checks it against the journal's record
// r. It returns an error if the journal must not be used with that file.
func (j journalFile) surveyTables(r record) (s survey, err error) {
	s = survey{record: r, path: j.path}
	if s.tables, err = j.inspect(applicationFile(), r.id); err != nil {
		return s, err
	}
	return s, s.check(applicationFile(), s.tables)
}

// surveyAll inspects the two database files next to the journal, ".tables.db" and ".runtime.db",
// and checks them against the journal's record r. It sets s.layout to the file that should hold
// reminders and offsets.
func (j journalFile) surveyAll(r record) (s survey, err error) {
	if s, err = j.surveyTables(r); err != nil {
		return s, err
	}
	if s.runtime, err = j.inspect(runtimeFile(), r.id); err != nil {
		return s, err
	}
	s.layout, err = s.chooseLayout()
	return s, err
}

// chooseLayout decides which file holds reminders and offsets. An existing installation keeps its
// file, and a new one uses the journal's. If it succeeds with a layout other than layoutRuntime,
// any ".runtime.db" file has no data and can be removed.
func (s survey) chooseLayout() (layout, error) {
	switch {
	case s.layout == layoutJournal && s.runtime.stored:
		return "", s.refuse(runtimeFile(), "the file has data, but the journal %s keeps its reminders and offsets in its own file. "+
			"Restore all files from one backup, or move this file away", s.path)
	case s.layout == layoutJournal:
		return layoutJournal, nil
	case s.needs(runtimeFile()), s.layout == layoutRuntime && s.runtime.exists:
		return layoutRuntime, s.check(runtimeFile(), s.runtime)
	case s.layout == layoutRuntime && !s.tables.reminders && !s.tables.offsets:
		// Without the runtime file, earlier releases use the application's file, so rows there must
		// stay in use.
		return layoutRuntime, nil
	case s.runtime.exists && s.prepared():
		return layoutRuntime, nil
	case s.runtime.stored && s.runtime.foreign(s.id):
		return "", s.errForeign(runtimeFile(), s.runtime)
	case s.runtime.stored:
		return "", s.refuse(runtimeFile(), "the journal has never had this file, which has data and would hide the reminders and offsets in %s. "+
			"If the file is left over from before a restore, move it away. If it has this journal's reminders and offsets, "+
			"drop the table %s from the other file, and run in this file: %s", s.path+applicationFile().suffix, remindersTable, labelSQL(s.id, ""))
	case s.layout == layoutNew && !s.needs(applicationFile()) && (!s.tables.exists || s.tables.foreign(s.id)):
		return layoutJournal, nil
	}
	return layoutTables, nil
}

// prepared reports whether the ".runtime.db" file was created by an operator, who has moved any
// reminders and offsets into it from the application's file.
func (s survey) prepared() bool {
	hides := s.tables.reminders || s.tables.offsets && !s.runtime.stored
	return !s.runtime.opened && !s.runtime.foreign(s.id) && !hides
}

// check returns an error if c, a database file next to the journal, contains data of another
// journal, or if data that was stored in it has been lost. f describes the file's contents.
func (s survey) check(c companion, f contents) error {
	switch {
	case f.blank: // an operator creates an empty file to accept the loss
		return nil
	case f.foreign(s.id) && f.stored:
		return s.errForeign(c, f)
	case !f.exists && s.needs(c):
		return s.errLost(c, "the file is missing, although the journal has had it")
	case f.foreign(s.id) && s.needs(c):
		return s.errLost(c, "the file was made for the journal "+f.journal+", and the file of this journal is missing")
	case !f.labelled && !f.stored && s.stored&c.bit != 0:
		return s.errLost(c, "the file has no data and names no journal, so the file of this journal is missing")
	}
	return nil
}

func (s survey) errLost(c companion, cause string) error {
	return s.refuse(c, "%s. It contains %s. Restore it together with the journal, or put an empty file in its place to accept the loss", cause, c.content)
}

func (s survey) errForeign(c companion, f contents) error {
	return s.refuse(c, "the file has data of the journal %s, but %s is the journal %s. Restore all files from one backup, or move this file away. "+
		"If the events have moved to this journal, run in this file: %s", f.journal, s.path, s.id, labelSQL(s.id, ""))
}

func (s survey) refuse(c companion, format string, args ...any) error {
	return fmt.Errorf("open %s: %w: %s", s.path+c.suffix, persistence.ErrCorrupt, fmt.Sprintf(format, args...))
}

// observe updates the journal's record of whether c, a database file next to the journal, holds
// data. f describes the file, which must have passed survey.check.
func (r *record) observe(c companion, f contents) {
	if f.blank || f.labelled && !f.hasSchema { // the operator or the application has emptied the file
		r.stored &^= c.bit
	}
	r.expected &^= c.bit
	if f.stored || r.stored&c.bit != 0 {
		r.expected |= c.bit
	}
}
