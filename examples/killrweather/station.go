package main

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

type (
	// Command is a request to a station: [Record] or [Show].
	Command interface{ actor.Protocol[Command] }
	// Record stores a reading. The reply is the summary of the station's latest day. A reading that
	// isn't newer than the last one is ignored, so Record is safe to retry.
	Record struct {
		actor.MessageOf[Command]
		actor.Returns[Day]
		Reading Reading
	}
	// Show asks for the weather of a date, such as 2026-05-01.
	Show struct {
		actor.MessageOf[Command]
		actor.Returns[Day]
		Date string
	}
	// Reading is one measurement of a station. It is also the event that the journal stores.
	Reading struct {
		At      time.Time `json:"at"`
		Celsius float64   `json:"celsius"`
		Rain    float64   `json:"rain"` // rainfall since the previous reading, in mm
	}
	// Day summarises one station's readings for one day.
	Day struct {
		Date     string  `json:"date"`
		High     float64 `json:"high"`
		Low      float64 `json:"low"`
		Rain     float64 `json:"rain"`
		Readings int     `json:"readings"`
	}
	// Weather is the state of a station.
	Weather struct {
		Last time.Time // time of the latest reading
		Days []Day     // daily summaries, oldest first
	}
)

var (
	errReading = errors.New("a reading has a time, -90 to 60 °C, and 0 to 500 mm of rain")
	errNoDay   = errors.New("the station knows nothing about that day")
)

// maxDays is the number of daily summaries in a station's state. The readings of older days stay in
// the journal.
const maxDays = 366

// messages returns the wire names of all types and errors that are stored or sent between nodes.
func messages() []codec.Registration {
	return []codec.Registration{
		troupe.Named[Record]("weather.Record.v1"),
		troupe.Named[Show]("weather.Show.v1"),
		troupe.Named[Reading]("weather.Reading.v1"),
		troupe.Named[Day]("weather.Day.v1"),
		troupe.Named[Weather]("weather.Weather.v1"),
		troupe.NamedError("weather.BadReading.v1", errReading),
		troupe.NamedError("weather.NoDay.v1", errNoDay),
	}
}

// Station is the behaviour of every weather station.
type Station struct {
	persistence.Effects[Weather, Reading]
}

// Decide validates and stores the reading of a Record, or replies to a Show with the day's summary.
func (s Station) Decide(w Weather, m Command) persistence.Effect[Weather, Reading] {
	latest := func(w Weather) Day { return w.Days[len(w.Days)-1] }
	switch m := m.(type) {
	case Record:
		r := m.Reading
		switch {
		case r.At.IsZero() || r.Celsius < -90 || r.Celsius > 60 || r.Rain < 0 || r.Rain > 500:
			return s.Refuse(errReading)
		case !r.At.After(w.Last):
			return persistence.Reply(s.None(), m, latest(w))
		}
		return persistence.ReplyWith(s.Persist(r), m, latest)
	case Show:
		if i := slices.IndexFunc(w.Days, func(d Day) bool { return d.Date == m.Date }); i >= 0 {
			return persistence.Reply(s.None(), m, w.Days[i])
		}
	}
	return s.Refuse(errNoDay)
}

// Evolve adds a reading to its day.
func (Station) Evolve(w Weather, r Reading) Weather {
	days, date := slices.Clone(w.Days), r.At.UTC().Format(time.DateOnly)
	if len(days) == 0 || days[len(days)-1].Date != date {
		days = append(days, Day{Date: date, High: r.Celsius, Low: r.Celsius})
	}
	day := &days[len(days)-1]
	day.High, day.Low = max(day.High, r.Celsius), min(day.Low, r.Celsius)
	day.Rain = tenths(day.Rain + r.Rain)
	day.Readings++
	return Weather{Last: r.At, Days: days[max(0, len(days)-maxDays):]}
}

// tenths rounds x to one decimal place.
func tenths(x float64) float64 { return math.Round(x*10) / 10 }
