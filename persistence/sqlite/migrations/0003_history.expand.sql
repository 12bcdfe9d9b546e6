-- The history of the file is a sequence of eras. A file can't tell that it is a restored copy, so a new era
-- begins with the first event that a process appends. Its positions start at the time of day in
-- microseconds, and so beyond all positions that a lost part of the history has issued. The positions in
-- between belong to no era, and readers that have one are refused.
CREATE TABLE era (
	base     INTEGER PRIMARY KEY, -- the positions of the era are greater
	previous INTEGER NOT NULL     -- the last position of earlier eras
) STRICT;

-- The newest deleted event of each persistence id. A reader that passes its position learns that it has
-- missed events.
CREATE TABLE deletion (
	id         TEXT    PRIMARY KEY,
	seq        INTEGER NOT NULL,
	position   INTEGER NOT NULL,
	tagged     INTEGER NOT NULL,          -- any deleted event of the id had tags
	superseded INTEGER NOT NULL DEFAULT 0 -- the events are earlier versions of a durable state
) STRICT, WITHOUT ROWID;
CREATE INDEX deletion_order ON deletion (position);

-- A trigger also records the deletions of earlier releases and of administrators. Of the events that a
-- head has given up, only the last one and those with tags change the record.
CREATE TRIGGER record_deletion AFTER DELETE ON event
WHEN old.tags IS NOT NULL OR old.seq >= (SELECT deleted_to FROM head WHERE key = old.head)
BEGIN
	INSERT INTO deletion (id, seq, position, tagged) SELECT id, old.seq, old.position, old.tags IS NOT NULL FROM head WHERE key = old.head
	ON CONFLICT (id) DO UPDATE SET tagged = tagged OR excluded.tagged,
		seq = iif(excluded.position > position, excluded.seq, seq), position = max(excluded.position, position);
END;
