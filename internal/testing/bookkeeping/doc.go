// Package bookkeeping tests, on any store, what an entity stores besides its events and its state: the ids
// of commands and reminders, the digests of requests, the notes of snapshots, and deletions with many tags.
//
// [Write] stores such data, and [Check] verifies that entities recover it. Fixtures hold what Write has
// stored with an earlier commit. So never change its ids, names or values, and use only the API of commit
// 1d42ae322, which wrote the first of them. [WriteOrigins] and [CheckOrigins] do the same for the ids of
// deliveries, which later fixtures hold.
package bookkeeping
