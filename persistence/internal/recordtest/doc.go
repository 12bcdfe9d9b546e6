// Package recordtest has a projection.RecordStore in memory, which the tests of packages projection
// and persistencetest share.
package recordtest
