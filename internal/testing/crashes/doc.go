// Package crashes contains only tests, for the components that retry work after a crash. Each test
// submits a poison item, which crashes any process that handles it, and counts how many hosts are
// lost.
package crashes
