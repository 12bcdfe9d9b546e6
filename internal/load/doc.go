// Package load groups the internal packages that limit and refuse work.
//
// The package has no code of its own. It holds the tests of package overload that depend on package
// actor. In the folder of overload, which has in-package tests, they would make Go compile package
// actor a second time.
package load
