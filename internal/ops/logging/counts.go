package logging

import (
	"sync/atomic"

	"github.com/rs/zerolog"
)

type lineCounts [zerolog.PanicLevel - zerolog.TraceLevel + 1]atomic.Uint64

func (l *lineCounts) add(level zerolog.Level) {
	if level >= zerolog.TraceLevel && level <= zerolog.PanicLevel {
		l[level-zerolog.TraceLevel].Add(1)
	}
}

func (l *lineCounts) all() map[zerolog.Level]uint64 {
	all := map[zerolog.Level]uint64{}
	for i := range l {
		all[zerolog.TraceLevel+zerolog.Level(i)] = l[i].Load()
	}
	return all
}

// LineCounts holds a number of log lines for each level.
type LineCounts = map[zerolog.Level]uint64

// Counts returns the number of lines that have been logged at each level.
func (l *Log) Counts() LineCounts { return l.subscribers.lines.all() }
