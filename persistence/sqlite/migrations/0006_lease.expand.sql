-- The records of package cluster/lease.
CREATE TABLE lease (
	name    TEXT PRIMARY KEY,
	version INTEGER NOT NULL,
	owner   TEXT NOT NULL,
	token   INTEGER NOT NULL,
	ttl     INTEGER NOT NULL -- nanoseconds
) STRICT, WITHOUT ROWID;
