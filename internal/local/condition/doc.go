// Package condition is where components report their present faults, such as a store that doesn't
// answer. A system has one [Board]. Package management/doctor turns its entries into findings, so
// a component needs no exported health API.
package condition
