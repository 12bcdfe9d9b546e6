// Package backups tests sharding.Config.Backups in the simulator: accounts are increased all the time while
// hosts crash, pause, leave, run out of memory or lack the setting. It has no code except for its tests.
package backups
