// Package records tests, on any database, the records that a node of package troupe keeps in its journal:
// the fields of stored types, the histories of feeds, and the tags that deletions depend on.
//
// [Write] runs a service that stores such records, and [Check] runs later releases of that service, whose
// behaviour shows whether the records are read. Fixtures hold what Write has stored with an earlier commit.
// So never change its ids, names or values, and use only the API of commit 373f19ba3, which wrote the first
// of them.
package records
