// Package purgetest checks that Troupe's stores remove unused heads, and no others. Other stores
// needn't remove any, so these checks aren't part of package persistencetest.
package purgetest
