// Package recordtest provides an in-memory projection.RecordStore for the tests of packages
// projection and persistencetest.
package recordtest
