// Package s3store is the sharding.StateStore for S3 that docs/guides/saved.md shows, for users to copy.
// It is a separate module, so that users don't download the S3 client.
//
// The module isn't in go.work. The client's go.mod lists more than 200 modules for its own linters, and
// in the workspace those would raise the versions with which Troupe is tested. Run the tests with
// ".ci/run --only s3".
package s3store
