package fields_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

// Newer has the field of a newer release, as in the types of keep_test.go.
type Newer struct {
	X float64 `msgpack:",omitempty" json:",omitempty"`
}

type (
	booking struct {
		Room, Nights int
		Newer
	}
	invoice struct {
		Customer  string
		InvoiceNo int
		Paid      bool
		Newer
	}
	rankedLine struct {
		No      int
		Article string
		Newer
	}
	numericLine struct {
		Qty, Article int
		Newer
	}
	describedLine struct {
		Qty         int
		Description string
		Newer
	}
	payment struct {
		Cents int
		At    time.Time
		Newer
	}
	parcel struct {
		Carrier, DeliveryStatus, Note string
		Newer
	}
	usage struct {
		Hits, Misses int
		Timeout      time.Duration
		Newer
	}
	basket struct {
		Lines []line
		Total int
		Newer
	}
	stay struct{ Booking *booking }
	shop struct {
		Open      bool
		Booking   booking
		Deep      *stay
		ByGuest   map[string]booking
		Invoice   invoice
		Invoices  []invoice
		Ranked    []rankedLine
		Numeric   []numericLine
		Described []describedLine
		Last      payment
		Parcel    parcel
		Usage     usage
		Basket    basket
		Lines     []line
		Newer
	}
)

func sampleShop() shop {
	return shop{
		Open:      true,
		Booking:   booking{101, 2, Newer{1}},
		Deep:      &stay{&booking{7, 1, Newer{2}}},
		ByGuest:   map[string]booking{"ann": {11, 3, Newer{3}}, "bob": {12, 4, Newer{4}}},
		Invoice:   invoice{"eve", 40, false, Newer{5}},
		Invoices:  []invoice{{"ann", 41, false, Newer{6}}, {"bob", 42, true, Newer{7}}},
		Ranked:    []rankedLine{{1, "pen", Newer{8}}, {2, "ink", Newer{9}}, {3, "pad", Newer{10}}},
		Numeric:   []numericLine{{1, 4711, Newer{11}}, {2, 4712, Newer{12}}},
		Described: []describedLine{{1, "a pen", Newer{13}}, {2, "a pad", Newer{14}}},
		Last:      payment{50, time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC), Newer{15}},
		Parcel:    parcel{"post", "packed", "fragile", Newer{16}},
		Usage:     usage{3, 4, time.Second, Newer{17}},
		Basket:    basket{[]line{{1, "tea", "r"}}, 5, Newer{18}},
		Lines:     []line{{1, "ink", "t"}, {1, "pen", "u"}},
		Newer:     Newer{19},
	}
}

// inOlderRelease runs a command on a state that a newer release has stored, and returns what the newer release then reads.
func inOlderRelease[S any](t testing.TB, opts []codec.Option, before S, command func(*S)) (after S, report fields.Report, err error) {
	s := codec.Scope{Registry: codec.NewRegistry()}
	require.NoError(t, codec.Register[S](s.Registry, "state", opts...))
	encoded := func(value S) []byte {
		_, payload, err := s.Registry.Encode(s, nil, value)
		require.NoError(t, err)
		return payload
	}
	decoded := func(payload []byte) S {
		value, err := s.Registry.Decode(s, "state", payload)
		require.NoError(t, err)
		return value.(S)
	}
	const sizeMax = 1 << 30
	var index fields.Index
	stored := []byte(strings.NewReplacer("\xa1X", "\xa1Y", `"X"`, `"Y"`).Replace(string(encoded(before))))
	next := decoded(stored)
	command(&next)
	merged, report, err := index.KeepUnknown(s, "state", index.Mark(s.Registry, "state", stored, sizeMax), encoded(next), sizeMax)
	if err != nil {
		return after, report, err
	}
	return decoded([]byte(strings.NewReplacer("\xa1Y", "\xa1X", `"Y"`, `"X"`).Replace(string(merged)))), report, nil
}

var encodings = map[string][]codec.Option{"msgpack": nil, "json": {codec.WithSerializer(codec.JSON{})}}

func TestAnEvidentEditKeepsEveryField(t *testing.T) {
	for name, command := range map[string]func(*shop){
		"toggle flags":              func(s *shop) { s.Open, s.Invoice.Paid, s.Invoices[1].Paid = false, true, false },
		"another quantity":          func(s *shop) { s.Booking.Nights++; s.Deep.Booking.Nights++ },
		"count down to zero":        func(s *shop) { s.Booking.Nights, s.Usage.Hits, s.Lines[0].Count = 0, 0, 0 },
		"count in the first field":  func(s *shop) { s.Usage.Hits++ },
		"another duration":          func(s *shop) { s.Usage.Timeout *= 2 },
		"quantity before a number":  func(s *shop) { s.Numeric[0].Qty = 5 },
		"quantity of a description": func(s *shop) { s.Described[0].Qty = 5 },
		"correct an amount":         func(s *shop) { s.Last.Cents++ },
		"another status and note":   func(s *shop) { s.Parcel.DeliveryStatus, s.Parcel.Note = "sent", "heavy" },
		"renumber":                  func(s *shop) { s.Ranked = s.Ranked[1:]; s.Ranked[0].No, s.Ranked[1].No = 1, 2 },
		"add a line and its price": func(s *shop) {
			s.Basket.Lines, s.Basket.Total = append(s.Basket.Lines, line{Count: 1, Article: "jam"}), 9
		},
		"remove the last line":         func(s *shop) { s.Basket.Lines, s.Basket.Total = s.Basket.Lines[:0], 0 },
		"prepend a duplicate":          func(s *shop) { s.Lines = slices.Insert(s.Lines, 0, line{Count: 1, Article: "pen"}) },
		"append a duplicate":           func(s *shop) { s.Lines = append(s.Lines, line{Count: 1, Article: "pen"}) },
		"edit, and append a duplicate": func(s *shop) { s.Lines[0].Count++; s.Lines = append(s.Lines, line{Count: 1, Article: "pen"}) },
		"clear an inner pointer":       func(s *shop) { s.Deep.Booking = nil },
	} {
		for encoding, opts := range encodings {
			t.Run(name+"/"+encoding, func(t *testing.T) {
				want := sampleShop()
				command(&want)
				got, _, err := inOlderRelease(t, opts, sampleShop(), command)
				require.NoError(t, err)
				require.Equal(t, want, got)
			})
		}
	}
}

func TestAPossibleReplacementIsRefused(t *testing.T) {
	for name, command := range map[string]func(*shop){
		"all numbers":                 func(s *shop) { s.Booking = booking{Room: 205, Nights: 9} },
		"the first number":            func(s *shop) { s.Booking = booking{Room: 205, Nights: 2} },
		"behind pointers":             func(s *shop) { s.Deep = &stay{&booking{Room: 8, Nights: 1}} },
		"a named number":              func(s *shop) { s.Invoice = invoice{Customer: "eve", InvoiceNo: 43} },
		"a named number in a list":    func(s *shop) { s.Invoices[0] = invoice{Customer: "ann", InvoiceNo: 43} },
		"a named number that rotates": func(s *shop) { s.Invoices = append(s.Invoices[1:], invoice{Customer: "ann", InvoiceNo: 43}) },
		"a numeric article":           func(s *shop) { s.Numeric[0] = numericLine{Qty: 1, Article: 4713} },
		"a described article":         func(s *shop) { s.Described[0] = describedLine{Qty: 1, Description: "a cap"} },
		"an amount and its time":      func(s *shop) { s.Last = payment{Cents: 90, At: s.Last.At.Add(time.Hour)} },
		"shift in a duplicate":        func(s *shop) { s.Lines = append(s.Lines[1:], line{Count: 1, Article: "pen"}) },
		"edit, and prepend a duplicate": func(s *shop) {
			s.Lines[0].Count++
			s.Lines = slices.Insert(s.Lines, 0, line{Count: 1, Article: "pen"})
		},
	} {
		for encoding, opts := range encodings {
			t.Run(name+"/"+encoding, func(t *testing.T) {
				_, _, err := inOlderRelease(t, opts, sampleShop(), command)
				require.ErrorIs(t, err, fields.ErrAmbiguous)
			})
		}
	}
}

func TestClearingTheOnlyListIsRefusedOnlyForAFieldOfTheState(t *testing.T) {
	type onlyLines struct {
		Lines []line
		Newer
	}
	empty := func(s *onlyLines) { s.Lines = nil }
	for _, opts := range encodings {
		got, _, err := inOlderRelease(t, opts, onlyLines{Lines: []line{{1, "pen", "a"}}}, empty)
		require.NoError(t, err)
		require.Zero(t, got)
		_, _, err = inOlderRelease(t, opts, onlyLines{[]line{{1, "pen", "a"}}, Newer{21}}, empty)
		require.ErrorIs(t, err, fields.ErrAmbiguous)
	}
}
