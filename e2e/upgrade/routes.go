package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/stream"
)

// Progress is a saga's state with its status.
type Progress struct {
	Transfer
	Status saga.Status
}

// Line is one JSON line of the HTTP response that relays an account's stream of numbers.
type Line struct {
	Number
	Consumer string // program version of the node that consumes the stream
	Ended    bool   // set if the stream, which should be endless, completed without an error
}

// routes returns the API. Every request is idempotent.
func (s *service) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /members", respond(func(*http.Request, Done) (versions []string, err error) {
		for _, m := range s.node.Cluster().Members() {
			if m.Status != membership.Up {
				return nil, errors.New("a member isn't up")
			}
			versions = append(versions, m.AppVersion)
		}
		return versions, s.node.Ready()
	}))
	mux.Handle("POST /accounts/{id}/read", respond(func(r *http.Request, c Read) (Ledger, error) {
		return actor.Ask(r.Context(), s.accounts.Ref(r.PathValue("id")), c)
	}))
	mux.Handle("POST /accounts/{id}/remind", respond(func(r *http.Request, c Remind) (Done, error) {
		return actor.Ask(r.Context(), s.accounts.Ref(r.PathValue("id")), c)
	}))
	mux.Handle("POST /accounts/{id}/repeat", respond(func(r *http.Request, name string) (Done, error) {
		return Done{}, s.reminders.Set(r.Context(), reminder.Reminder{Entity: r.PathValue("id"), Name: name, At: time.Now(), Every: time.Second})
	}))
	mux.Handle("POST /accounts/{id}/total", respond(func(r *http.Request, _ Done) (total int, err error) {
		err = s.db.QueryRowContext(r.Context(), `SELECT entries FROM totals WHERE account = $1`, "account/"+r.PathValue("id")).Scan(&total)
		return total, err
	}))
	mux.Handle("GET /accounts/{id}/count", s.node.Stream(s.follow))
	mux.Handle("POST /transfers/{id}/begin", respond(func(r *http.Request, t Transfer) (Done, error) {
		return Done{}, s.transfers.Begin(r.Context(), r.PathValue("id"), t)
	}))
	mux.Handle("POST /transfers/{id}/approve", respond(func(r *http.Request, _ Done) (Done, error) {
		if err := saga.Send(r.Context(), s.transfers, r.PathValue("id"), approval, "test"); !errors.Is(err, saga.ErrStatus) {
			return Done{}, err
		}
		return Done{}, nil // an earlier request has already let the saga finish
	}))
	mux.Handle("POST /transfers/{id}/read", respond(func(r *http.Request, _ Done) (p Progress, err error) {
		p.Transfer, p.Status, err = s.transfers.Get(r.Context(), r.PathValue("id"))
		return p, err
	}))
	return mux
}

// respond calls handle with the request's JSON, and answers with the result or with the error's text.
func respond[In, Out any](handle func(*http.Request, In) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if out, err := handle(r, in); err != nil {
			http.Error(w, err.Error(), troupe.Statuses{}.Of(err))
		} else {
			troupe.Statuses{}.Respond(w, r, out, nil)
		}
	}
}

// follow writes a line for each element of an account's stream, until the stream is interrupted.
func (s *service) follow(w http.ResponseWriter, r *http.Request) {
	from, _ := strconv.Atoi(r.FormValue("from")) // 0 by default
	out := json.NewEncoder(w)
	for number, err := range stream.Ask(r.Context(), s.accounts.Ref(r.PathValue("id")), Count{From: from}) {
		if err != nil || out.Encode(Line{Number: number, Consumer: version}) != nil || http.NewResponseController(w).Flush() != nil {
			return
		}
	}
	_ = out.Encode(Line{Ended: true})
}
