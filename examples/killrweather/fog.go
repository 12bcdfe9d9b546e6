package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// fog runs simulated weather stations until the process is interrupted. They post their readings to
// the URL service. every is the real time that one simulated hour takes.
func fog(service string, stations int, every time.Duration) error {
	sys, err := actor.NewSystem("fog", actor.Config{})
	if err != nil {
		return err
	}
	sys.StopOnSignal()
	for i := range stations {
		name := fmt.Sprintf("station-%d", i+1)
		today := time.Now().UTC().Truncate(24 * time.Hour)
		if _, err := sys.Spawn(name, func() actor.Actor {
			return &simulated{name: name, url: service + "/stations/" + name, every: every, next: measure(today)}
		}); err != nil {
			return errors.Join(err, sys.Stop(context.Background()))
		}
	}
	<-sys.Stopped().Done()
	return nil
}

// simulated is a weather station that posts one reading for each simulated hour.
type simulated struct {
	name, url string
	every     time.Duration
	next      Reading
}

type send struct{}

// PreStart sends the first reading.
func (s *simulated) PreStart(ctx *actor.Context) error {
	ctx.Tell(ctx.Self(), send{})
	return nil
}

// Receive posts the current reading. It schedules a retry if that fails, and otherwise the next
// hour's reading.
func (s *simulated) Receive(ctx *actor.Context) {
	reading := s.next
	actor.Go(ctx, func(ctx context.Context) (Day, error) { return post(ctx, s.url, reading) }, func(day Day, err error) {
		if err != nil {
			fmt.Printf("%s tries again: %v\n", s.name, err)
			ctx.After(time.Second, send{})
			return
		}
		at := reading.At
		if latest, _ := time.Parse(time.DateOnly, day.Date); latest.After(at) {
			at = latest // skip the days that an earlier run has already stored
		} else if at.Hour() == 23 {
			fmt.Printf("%s  %s  %5.1f to %4.1f °C  %4.1f mm\n", s.name, day.Date, day.Low, day.High, day.Rain)
		}
		s.next = measure(at.Add(time.Hour))
		ctx.After(s.every, send{})
	})
}

// measure returns a random reading for the time at, with warm afternoons and occasional showers.
func measure(at time.Time) Reading {
	r := Reading{At: at, Celsius: tenths(14 - 7*math.Cos(float64(at.Hour()-3)*math.Pi/12) + 2*rand.NormFloat64())}
	if rand.IntN(8) == 0 {
		r.Rain = tenths(5 * rand.Float64())
	}
	return r
}

func post(ctx context.Context, url string, r Reading) (day Day, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	body, err := json.Marshal(r)
	if err != nil {
		return day, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return day, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return day, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(response.Body, 1000))
		return day, fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(why))
	}
	return day, json.NewDecoder(response.Body).Decode(&day)
}
