package reminder

import (
	"context"
	"encoding/hex"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the tests don't depend on the machine's zones

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

func TestACalendarFindsTheNextTimeAcrossDSTChangesAndMonthEnds(t *testing.T) {
	const layout = "2006-01-02 15:04 -0700"
	for _, c := range []struct {
		title, cron, zone string
		times             []string // the start, and the occurrences after it
	}{
		{"a skipped time comes at the change", "30 2 * * *", "Europe/Berlin",
			[]string{"2027-03-27 02:30 +0100", "2027-03-28 03:00 +0200", "2027-03-29 02:30 +0200"}},
		{"several skipped times come once", "0,30 2,3 * * *", "Europe/Berlin",
			[]string{"2027-03-28 00:00 +0100", "2027-03-28 03:00 +0200", "2027-03-28 03:30 +0200"}},
		{"a repeated time comes the first time", "30 2 * * *", "Europe/Berlin",
			[]string{"2027-10-30 02:30 +0200", "2027-10-31 02:30 +0200", "2027-11-01 02:30 +0100"}},
		{"an hourly one comes in both hours", "30 * * * *", "America/New_York",
			[]string{"2027-11-07 00:30 -0400", "2027-11-07 01:30 -0400", "2027-11-07 01:30 -0500", "2027-11-07 02:30 -0500"}},
		{"an hourly one has no skipped hour", "30 * * * *", "America/New_York",
			[]string{"2027-03-14 01:30 -0500", "2027-03-14 03:30 -0400"}},
		{"midnight is skipped", "@daily", "America/Sao_Paulo",
			[]string{"2018-11-03 00:00 -0300", "2018-11-04 01:00 -0200", "2018-11-05 00:00 -0200"}},
		{"months without the day are skipped", "0 9 31 * *", "",
			[]string{"2027-01-31 09:00 +0000", "2027-03-31 09:00 +0000", "2027-05-31 09:00 +0000"}},
		{"the last day of each month", "0 9 L * *", "",
			[]string{"2028-01-31 09:00 +0000", "2028-02-29 09:00 +0000", "2028-03-31 09:00 +0000", "2028-04-30 09:00 +0000"}},
		{"the last day of one short month", "15 23 L 9 ?", "Africa/Johannesburg", []string{"2025-07-09 12:13 +0200", "2025-09-30 23:15 +0200"}},
		{"the last day, on that day", "0 11 L * ?", "", []string{"2017-02-28 05:00 +0000", "2017-02-28 11:00 +0000"}},
		{"every hour of the last day", "0 * L * *", "", []string{"2021-01-30 00:00 +0000", "2021-01-31 00:00 +0000", "2021-01-31 01:00 +0000"}},
		{"the weekday nearest to the first", "0 0 1W * ?", "",
			[]string{"2026-01-01 00:00 +0000", "2026-02-02 00:00 +0000", "2026-03-02 00:00 +0000", "2026-04-01 00:00 +0000"}},
		{"a day that begins at one", "0 6 * * *", "America/Santiago", []string{"2018-08-11 06:00 -0400", "2018-08-12 06:00 -0300"}},
		{"from within a repeated hour", "0/15 * * * ?", "Europe/Berlin", []string{"2017-10-29 02:00 +0100", "2017-10-29 02:15 +0100"}},
		{"the last weekday", "0 9 LW * *", "", []string{"2027-01-01 00:00 +0000", "2027-01-29 09:00 +0000"}},
		{"the second Tuesday", "0 9 ? * tue#2", "", []string{"2027-01-01 00:00 +0000", "2027-01-12 09:00 +0000"}},
		{"a leap day after eight years", "0 0 29 2 *", "Europe/Berlin", []string{"2096-02-29 00:00 +0100", "2104-02-29 00:00 +0100"}},
		{"either of two kinds of days", "0 0 13 * 7", "", []string{"2027-01-10 00:00 +0000", "2027-01-13 00:00 +0000", "2027-01-17 00:00 +0000"}},
		// Stored reminders may have the next two expressions, which go-cron 0.19.0 treats differently.
		{"a step across the weekend counts Sunday twice", "0 9 * * FRI-MON/2", "",
			[]string{"2027-01-08 09:00 +0000", "2027-01-10 09:00 +0000", "2027-01-11 09:00 +0000", "2027-01-15 09:00 +0000"}},
		{"a range of hours may begin with 24", "0 24-2 * * *", "", []string{"2027-01-08 01:00 +0000", "2027-01-08 02:00 +0000"}},
		{"the zone in the expression", " CRON_TZ=Asia/Tokyo\t0 9 * * * ", "", []string{"2027-01-01 09:00 +0900", "2027-01-02 09:00 +0900"}},
	} {
		t.Run(c.title, func(t *testing.T) {
			cal, err := parseCalendar(c.cron, c.zone)
			require.NoError(t, err)
			at, err := time.Parse(layout, c.times[0])
			require.NoError(t, err)
			for _, want := range c.times[1:] {
				at = cal.next(at)
				require.Equal(t, want, at.In(cal.zone).Format(layout))
			}
		})
	}
}

// The reference implementation steps through the time, a quarter of an hour at a time.
func TestCalendarAgreesWithWatchingTheClock(t *testing.T) {
	short.Skip(t, "it searches many cases")
	const step = 15 * time.Minute
	for zone, year := range map[string]int{"Europe/Berlin": 2040, "Australia/Lord_Howe": 2027, "Pacific/Apia": 2011, "America/Havana": 2027, "Europe/Dublin": 2027} {
		for _, expression := range []string{"30 2 * * *", "0 0 * * *", "*/15 0-3 * * SUN", "45 * * * SAT,SUN", "15 23 L * *"} {
			cal, err := parseCalendar(expression, zone)
			require.NoError(t, err)
			wall := func(at time.Time) time.Time { return at.Add(cal.offset(at)) }
			last := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
			match := cal.wall.Next(wall(last))
			for at, end := last.Add(step), last.AddDate(1, 0, 5); at.Before(end); at = at.Add(step) {
				if strings.HasPrefix(expression, "45 *") && wall(at).Sub(wall(at.Add(-step))) != step {
					match = cal.wall.Next(wall(at).Add(-time.Second))
				}
				if !match.After(wall(at)) {
					require.Equal(t, at, cal.next(last), "%q in %s", expression, zone)
					require.Equal(t, at, cal.next(at.Add(-time.Nanosecond)), "%q in %s", expression, zone)
					last, match = at, cal.wall.Next(wall(at))
				}
			}
		}
	}
}

func TestARecordWithAnUnknownZoneFailsAndStays(t *testing.T) {
	ctx, now := context.Background(), time.Unix(1e9, 0)
	tab := &table{kind: "x", store: &Memory{}}
	r := Record{Key: Key{Entity: "e", Name: "n"}, Revision: "1", Occurrence: Occurrence{Due: now, At: now}}
	require.NoError(t, tab.store.Set(ctx, "x", envelope{cron: "@daily", zone: "Mars/Olympus"}.wrap(r)))
	items, err := tab.next(ctx, Slices{To: persistence.SliceCount - 1}, core.Period{}, 10, now)
	require.NoError(t, err, "other reminders aren't affected")
	require.ErrorContains(t, items[0].Err, "time/tzdata")
}

func TestTheEnvelopeFormatIsPinnedAndFitsMaxPayloadPrefix(t *testing.T) {
	r := envelope{replaced: "n", cron: "@daily", zone: "UTC"}.wrap(Record{Type: "t", Payload: []byte{0xff}})
	require.Equal(t, "016e06406461696c79035554430174ff", hex.EncodeToString(r.Payload))
	require.Equal(t, "troupe-replaced-1b16b1df538ba12dc3f97edbb85caa70", replacedKey(Key{Name: "n"}).Name)

	long := envelope{strings.Repeat("n", maxID), strings.Repeat("c", maxCron), strings.Repeat("z", maxZone), ""}
	require.LessOrEqual(t, len(long.wrap(Record{Type: strings.Repeat("t", 255)}).Payload), maxPayloadPrefix)
}

func FuzzEnvelope(f *testing.F) {
	for _, expression := range []string{"@daily", "0 9 L-3,15W * MON#L", "TZ= * * * * *", "TZ=UTC", "*/0 * * * *"} {
		f.Add(envelope{cron: expression, zone: "UTC"}.wrap(Record{}).Payload)
	}
	f.Add([]byte{0xff})
	f.Fuzz(func(t *testing.T, payload []byte) {
		i, now := (&table{}).item(Record{Type: envelopeType, Payload: payload}, len(payload)), time.Unix(2e9, 0)
		if i.Calendar != nil {
			next := i.Calendar(now)
			require.True(t, next.IsZero() || next.After(now))
		}
	})
}
