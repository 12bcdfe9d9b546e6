package reminder

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	cron "github.com/netresearch/go-cron"

	"github.com/troupe-go/troupe/internal/failure/errclass"
)

// calendar is a cron expression in a time zone. The cron library sees only wall-clock times,
// represented as UTC; calendar converts between those and real instants.
type calendar struct {
	wall *cron.SpecSchedule
	zone *time.Location
}

const (
	// maxCron and maxZone limit the length in bytes of a cron expression and a zone name, so that a
	// reminder's metadata always fits into the first maxPayloadPrefix bytes of its payload.
	maxCron = 400
	maxZone = 64
	// searchYears is how far ahead the next match of a cron expression is searched. It covers the
	// rarest possible dates, such as a fifth Monday in February.
	searchYears = 41
	// allHours is the hour bit mask of a cron expression that matches all 24 hours.
	allHours = 1<<24 - 1
)

const cronForm = `want five fields (minute, hour, day of month, month, day of week) as in "0 9 * * MON-FRI", or a name such as "@daily"`

// parseCalendar parses a cron expression for the named time zone. The zone may also be given as a
// prefix of the expression, as in "CRON_TZ=Asia/Tokyo 0 9 * * *".
func parseCalendar(expression, zone string) (c calendar, err error) {
	if len(expression) > maxCron || len(zone) > maxZone {
		return c, fmt.Errorf("Cron has %d bytes and Zone %d; want at most %d and %d", len(expression), len(zone), maxCron, maxZone)
	}
	fields := strings.Fields(expression)
	if len(fields) > 0 && (strings.HasPrefix(fields[0], "TZ=") || strings.HasPrefix(fields[0], "CRON_TZ=")) {
		_, named, _ := strings.Cut(fields[0], "=")
		named = strings.Trim(named, `"'`)
		if zone != "" && zone != named {
			return c, fmt.Errorf("Cron names the time zone %q, but Zone is %q; name it once", named, zone)
		}
		zone, fields = named, fields[1:]
	}
	if c.zone, err = loadZone(strings.TrimSpace(zone)); err != nil {
		return c, err
	}
	parser, err := cron.TryNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.Extended | cron.DowOrDom)
	if err != nil {
		return c, err
	}
	schedule, err := parser.WithMaxSearchYears(searchYears).Parse("TZ=UTC " + strings.Join(fields, " "))
	if err != nil {
		return c, fmt.Errorf("Cron is %q: %w; %s", expression, err, cronForm)
	}
	var ok bool
	if c.wall, ok = schedule.(*cron.SpecSchedule); !ok {
		return c, fmt.Errorf("Cron is %q; %s. For a fixed interval, set Every", expression, cronForm)
	}
	return c, nil
}

// errNoZones marks a failure to load a time zone on a machine without a time zone database. The
// zone's name may well be valid.
var errNoZones = errors.New("the system has no time zones")

func loadZone(name string) (*time.Location, error) {
	if name == "Local" {
		return nil, errors.New(`Zone is "Local", which may differ between nodes; want a name such as "Europe/Berlin"`)
	}
	zone, err := time.LoadLocation(cmp.Or(name, "UTC"))
	if err != nil {
		if _, other := time.LoadLocation("Europe/Berlin"); other != nil {
			err = errclass.Mark(err, errNoZones)
		}
		return nil, fmt.Errorf(`Zone is %q: %w; want a name such as "Europe/Berlin", and import time/tzdata if the system has no time zones`, name, err)
	}
	return zone, nil
}

// next returns the first occurrence later than after, or the zero time if there is none.
//
// At a daylight saving change, an expression that matches every hour follows the clock: it has no
// occurrences in a skipped hour, and matches in both passes of a repeated hour. For any other
// expression, times in a skipped hour occur once, at the moment of the change, and times in a
// repeated hour occur only in the first pass.
func (c calendar) next(after time.Time) time.Time {
	hourly := c.wall.Hour&allHours == allHours
	for { // one iteration for each period with a constant UTC offset
		begins := after.Add(time.Nanosecond)
		start, end := begins.In(c.zone).ZoneBounds()
		offset := c.offset(begins)
		from := after.Add(offset) // wall-clock time
		if !hourly && !start.IsZero() {
			// shown is the last wall-clock time of the previous period. Searching from there finds
			// skipped times and ignores repeated ones.
			shown := start.Add(c.offset(start.Add(-time.Nanosecond)) - time.Nanosecond)
			if begins.Equal(start) || shown.After(from) {
				from = shown
			}
		}
		match := c.wall.Next(from.UTC())
		if match.IsZero() {
			return match
		}
		switch at := match.Add(-offset); {
		case at.Before(begins): // the match is in a skipped hour
			return begins.UTC()
		case end.IsZero() || at.Before(end):
			return at
		case !end.After(begins): // ZoneBounds may end a period early on the last day of a leap year
			end = begins.Add(time.Hour)
			if at.Before(end) {
				return at
			}
		}
		after = end.Add(-time.Nanosecond)
	}
}

// offset returns how far the zone is ahead of UTC.
func (c calendar) offset(at time.Time) time.Duration {
	_, seconds := at.In(c.zone).Zone()
	return time.Duration(seconds) * time.Second
}

// calendars caches parsed calendars, because loading a time zone reads a file. The zero value is
// ready for use.
type calendars struct {
	mu     sync.Mutex
	parsed calendarCache
}

// calendarCache is the interface of the LRU cache of parsed calendars. It keeps the cache's generic
// type out of [Service], so that packages which use a Service needn't instantiate it.
type calendarCache interface {
	Get(key [2]string) (calendar, bool)
	Add(key [2]string, parsed calendar) (evicted bool)
}

const maxCalendars = 1024

func (c *calendars) get(expression, zone string) (found calendar, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parsed == nil {
		if c.parsed, err = simplelru.NewLRU[[2]string, calendar](maxCalendars, nil); err != nil {
			return found, err
		}
	}
	key := [2]string{expression, zone}
	found, ok := c.parsed.Get(key)
	if ok {
		return found, nil
	}
	if found, err = parseCalendar(expression, zone); err == nil {
		c.parsed.Add(key, found)
	}
	return found, err
}
