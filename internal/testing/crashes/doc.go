// Package crashes has only tests. They give each component that repeats work after a crash an item
// that ends every process that handles it, and count how many hosts that costs.
package crashes
