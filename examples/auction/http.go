package main

import (
	"net/http"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
)

var apiConfig = httpapi.Config{Title: "Auctions", AuthScheme: "Bearer", RefuseNUL: true, Statuses: troupe.Statuses{
	errInvalid: http.StatusBadRequest, errUnknown: http.StatusNotFound,
	errExists: http.StatusConflict, errClosed: http.StatusConflict, errTooLow: http.StatusConflict,
}}

// routes declares the HTTP API. Commands without a route, such as Capture, are out of reach of
// clients.
func (h *house) routes(api *httpapi.API) {
	httpapi.Command[Open](api, "PUT /auctions/{id}", h.auctions, httpapi.Set("Seller", userOf), httpapi.DocErrors(invalid, exists))
	httpapi.Command[Bid](api, "POST /auctions/{id}/bids", h.auctions, httpapi.Set("Bidder", userOf),
		httpapi.Idempotent(), httpapi.DocErrors(unknown, closed, tooLow))
	httpapi.State(api, "GET /auctions/{id}", h.reader, httpapi.ETag())
	httpapi.Live(api, "GET /auctions/{id}/live", h.reader, httpapi.Until(isOver))
	httpapi.Func(api, "GET /auctions", h.listings)
	httpapi.Command[Deposit](api, "POST /wallets/{id}/deposits", h.wallets, httpapi.Authorize(ownsWallet), httpapi.Idempotent())
	httpapi.Command[GetWallet](api, "GET /wallets/{id}", h.wallets, httpapi.Authorize(ownsWallet))
	httpapi.Call[GetBoard](api, "GET /leaderboard", h.board)
}

// isOver reports whether an auction has its final status, after which a live view can stop.
func isOver(a troupe.State[Auction]) bool {
	return a.Value.Status == "unsold" || a.Value.Status == "settled" || a.Value.Status == "void"
}
