package memberdata

import "time"

// StampText formats the creation stamp of a cluster for logs.
func StampText(created int64) string {
	return time.Unix(0, created).UTC().Format("2006-01-02 15:04:05.000 UTC")
}
