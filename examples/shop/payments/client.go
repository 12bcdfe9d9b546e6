package payments

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// Client is a [Provider] that calls a payment service over HTTP. It has no timeout of its own, so
// each call's context must set one.
type Client struct{ base *url.URL }

// NewClient returns a client for a URL, or for host:port.
func NewClient(address string) (Client, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	base, err := url.Parse(address)
	if err != nil || base.Host == "" || base.Scheme != "http" && base.Scheme != "https" {
		return Client{}, errors.New("want a URL such as http://127.0.0.1:9000")
	}
	return Client{base}, nil
}

// Charge implements [Provider].
func (c Client) Charge(ctx context.Context, charge Charge) error {
	return post(ctx, c.base.JoinPath("charges"), charge)
}

// Refund implements [Provider].
func (c Client) Refund(ctx context.Context, refund Refund) error {
	return post(ctx, c.base.JoinPath("refunds"), refund)
}

func post[T Charge | Refund](ctx context.Context, to *url.URL, value T) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusPaymentRequired:
		return ErrDeclined
	}
	return fmt.Errorf("%s answers %s", to.Redacted(), response.Status)
}
