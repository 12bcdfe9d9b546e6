// Package limittest tests the limits of sagas in whole services. The tests need package troupe, and
// in package saga they would make Go compile all packages in between a second time.
package limittest
