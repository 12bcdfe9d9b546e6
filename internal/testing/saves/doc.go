// Package saves tests sharding.Config.Save in the simulator, with and without backups, on the database and on a
// program's own store. It has no code except for its tests.
package saves
