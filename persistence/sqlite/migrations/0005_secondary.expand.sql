-- The other SQLite journals of the service, which a backup of this journal includes.
CREATE TABLE secondary (
	scope TEXT NOT NULL, -- the nodes that use the journal
	path  TEXT NOT NULL, -- relative if the file is in or below this journal's directory, otherwise absolute
	id    TEXT NOT NULL,
	PRIMARY KEY (scope, path)
) STRICT, WITHOUT ROWID;
