// Package refs has only tests. They check that every kind of ref keeps the same promises: order,
// back-pressure, and no loss during a leave or a stop.
//
// refs_test.go has the table of the kinds and of their promises, and contract_test.go finds a kind
// that the table lacks. The other files have the promises that need a scenario of their own.
package refs
