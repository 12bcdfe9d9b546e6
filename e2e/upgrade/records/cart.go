package main

import (
	"cmp"
	"context"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// The editions of the program differ only in the fields of the stored cart.
const (
	plain   = "plain"
	voucher = "voucher" // adds a field to plain
	coupon  = "coupon"  // replaces that field, and declares so
	renamed = "renamed" // renames a field of plain by mistake
)

var editions = map[string]func(*service) error{
	plain: startCarts[plainCart], voucher: startCarts[voucherCart], coupon: startCarts[couponCart], renamed: startCarts[renamedCart],
}

type (
	// Change is the command of a cart.
	Change struct {
		actor.Returns[bool]
		Items   int    // number of items to add
		Code    string // a voucher or coupon to set, unless it is empty
		Tags    []string
		Empties bool // stores the zero value instead
		Erases  bool // deletes the cart instead
	}
	// View is a cart in a form that all editions share.
	View struct {
		Items int
		Code  string
	}

	plainCart   struct{ Items int }
	renamedCart struct{ Articles int }
	voucherCart struct {
		Items   int
		Voucher string
	}
	couponCart struct {
		Items  int
		Coupon string
		_      struct{} `removed:"Voucher"`
	}
)

// cart is the state in one edition.
type cart[S any] interface {
	view() View
	from(View) S
}

func (c plainCart) view() View   { return View{Items: c.Items} }
func (c renamedCart) view() View { return View{Items: c.Articles} }
func (c voucherCart) view() View { return View{c.Items, c.Voucher} }
func (c couponCart) view() View  { return View{c.Items, c.Coupon} }

func (plainCart) from(v View) plainCart     { return plainCart{v.Items} }
func (renamedCart) from(v View) renamedCart { return renamedCart{v.Items} }
func (voucherCart) from(v View) voucherCart { return voucherCart{v.Items, v.Code} }
func (couponCart) from(v View) couponCart   { return couponCart{Items: v.Items, Coupon: v.Code} }

type keeper[S cart[S]] struct{ persistence.StateEffects[S] }

func (k keeper[S]) Decide(s S, c Change) persistence.Effect[S, S] {
	if c.Erases {
		return persistence.Reply(k.Delete(), c, true)
	}
	var next S
	if !c.Empties {
		next = s.from(View{s.view().Items + c.Items, cmp.Or(c.Code, s.view().Code)})
	}
	return persistence.Reply(k.Persist(next).Tag(c.Tags...), c, true)
}

// startCarts declares the carts of the edition whose state has the type S.
func startCarts[S cart[S]](s *service) error {
	err := s.node.Register(troupe.Named[Change]("carts.Change.v1"), troupe.Named[S]("carts.Cart.v1"))
	if err != nil {
		return err
	}
	var cfg troupe.EntityConfig[S, Change]
	cfg.Sharding.Role = hostRole
	if s.carts, err = troupe.DurableState(s.node, cartType, keeper[S]{}, cfg); err != nil {
		return err
	}
	reader, err := troupe.NewReader[S, S](s.node, s.carts)
	s.read = func(ctx context.Context, id string) (View, error) {
		got, err := reader.Get(ctx, id)
		return got.Value.view(), err
	}
	return err
}
