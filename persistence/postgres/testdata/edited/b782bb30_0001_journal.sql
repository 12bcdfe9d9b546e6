-- One row: what the journal knows of itself.
CREATE TABLE @journal (
	one    boolean PRIMARY KEY DEFAULT true CHECK (one),
	id     uuid    NOT NULL DEFAULT gen_random_uuid(), -- tells this journal from every other
	owner  text    NOT NULL DEFAULT '',                -- who may write; empty for everybody
	probed timestamptz                                 -- written to find out whether writing works
);
INSERT INTO @journal DEFAULT VALUES;

-- One row for each persistence id: what the journal knows besides the events.
-- Room in each page keeps the updates of highest off the indexes.
CREATE TABLE @head (
	id         text   COLLATE "C" PRIMARY KEY,
	highest    bigint NOT NULL, -- last sequence number ever appended
	deleted_to bigint NOT NULL, -- events up to this one were deleted
	fence      bytea  NOT NULL  -- newest epoch: cluster, node, count; 8 bytes each, big endian
) WITH (fillfactor = 70);
CREATE INDEX head_fence ON @head (fence);

CREATE TABLE @event (
	id        text        COLLATE "C" NOT NULL,
	seq       bigint      NOT NULL,
	epoch     bytea       NOT NULL, -- under which it was written
	name      text        NOT NULL,
	payload   bytea       NOT NULL,
	at        bigint,               -- Unix nanoseconds by the writer's clock; NULL when not known
	tags      text[],               -- NULL for none
	crc       bigint      NOT NULL, -- CRC-32C over all of the above
	kind      text        COLLATE "C" NOT NULL, -- the id up to its first / or |
	slice     smallint    NOT NULL, -- 0 to 1023, by the hash of the id
	stored_at timestamptz NOT NULL DEFAULT transaction_timestamp(),
	PRIMARY KEY (id, seq)
);
-- For readers that follow the events of a kind, each a range of slices.
CREATE INDEX event_slice ON @event (kind, slice, stored_at, seq);

CREATE TABLE @snapshot (
	id      text   COLLATE "C" NOT NULL,
	seq     bigint NOT NULL,
	epoch   bytea  NOT NULL,
	name    text   NOT NULL,
	payload bytea  NOT NULL,
	at      bigint,
	crc     bigint NOT NULL,
	PRIMARY KEY (id, seq)
);

CREATE TABLE @lease (
	name    text   COLLATE "C" PRIMARY KEY,
	version bigint NOT NULL,
	owner   text   NOT NULL, -- empty: nobody holds it
	token   bigint NOT NULL,
	ttl     bigint NOT NULL  -- nanoseconds
);
