// Package notify tells listeners that a store has committed something.
package notify
