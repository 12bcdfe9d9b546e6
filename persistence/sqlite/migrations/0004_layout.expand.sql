-- One row: what the journal knows about the files beside it.
CREATE TABLE layout (
	one     INTEGER PRIMARY KEY CHECK (one = 1),
	runtime TEXT    NOT NULL, -- the file with reminders and offsets: 'journal', 'tables' or 'runtime'; until that is chosen, 'new' or 'old'
	stored  INTEGER NOT NULL  -- a bit for each file in which something was stored: 1 for PATH.tables.db, 2 for PATH.runtime.db
) STRICT;

INSERT INTO layout VALUES (1, iif(EXISTS (SELECT 1 FROM head), 'old', 'new'), 0);
