package overload

import "reflect"

const (
	// visitsMax limits how many nested values [Sizes.OfOwned] visits, which also ensures that it
	// terminates on cycles.
	visitsMax = 1 << 14
	// maxSamples is the maximum number of a slice's elements that are measured. The size of the
	// rest is extrapolated.
	maxSamples = 256
)

// OfOwned estimates the size of value in bytes for a flow-control window, such as that of a stream
// or of the messages to another zone. Unlike [Sizes.Of], it follows exported pointers and reads the
// elements of slices. It never iterates over a map. A panic in a MessageSize method propagates to
// the caller.
//
// The deeper inspection is safe because Troupe encodes these values for another node, so their
// sender must own them anyway. It is needed because the window is the only limit on their memory,
// whereas an overestimate only slows the sender down.
func (s *Sizes) OfOwned(value any) int64 {
	if value == nil {
		return 0
	}
	v := reflect.ValueOf(value)
	p := s.planOf(v.Type())
	for depth := maxCarriers; p.own && !p.sizer && depth > 0; depth-- {
		inner := carried(v, p)
		if !inner.IsValid() {
			break
		}
		v, p = inner, s.planOf(inner.Type())
	}
	if p.sizer || p.own {
		return min(s.ofMessage(v, p, maxCarriers), sizeMax)
	}
	switch {
	case v.Kind() == reflect.String || v.Kind() == reflect.Slice:
		return min(s.behind(v, visitsMax, false), sizeMax)
	case v.Kind() == reflect.Pointer && !v.IsNil():
		return min(s.behindPointer(v, visitsMax), sizeMax)
	}
	return min(p.size+s.behind(v, visitsMax, false), sizeMax)
}

// behind returns the size of the memory that v refers to, excluding v itself. visits is the number
// of nested values that may still be visited; at 0, only the lengths of strings, slices and maps
// count. hidden indicates that v is inside an unexported field, whose pointers aren't followed.
func (s *Sizes) behind(v reflect.Value, visits int, hidden bool) int64 {
	switch v.Kind() {
	case reflect.String:
		return int64(v.Len())
	case reflect.Struct:
		return s.behindStruct(v, visits, hidden)
	case reflect.Slice, reflect.Array:
		return s.behindElements(v, visits, hidden)
	case reflect.Map:
		return int64(v.Len()) * int64(v.Type().Key().Size()+v.Type().Elem().Size())
	case reflect.Interface:
		if visits > 0 && !v.IsNil() {
			return int64(v.Elem().Type().Size()) + s.behind(v.Elem(), visits-1, hidden)
		}
	case reflect.Pointer:
		if visits > 0 && !hidden && !v.IsNil() && !s.shared.has(v.Pointer()) {
			size := s.behindPointer(v, visits-1)
			s.shared.note(v.Pointer(), size)
			return size
		}
	}
	return 0
}

func (s *Sizes) behindPointer(v reflect.Value, visits int) int64 {
	if size, ok := declaredSize(v, s.planOf(v.Type())); ok {
		return size
	}
	return int64(v.Type().Elem().Size()) + s.behind(v.Elem(), visits, false)
}

func (s *Sizes) behindStruct(v reflect.Value, visits int, hidden bool) (size int64) {
	p := s.planOf(v.Type())
	if declared, ok := declaredSize(v, p); ok {
		return declared
	}
	visits /= max(p.deep, 1)
	for _, f := range p.fields {
		size += s.behind(v.Field(f.index), visits, hidden || f.hidden)
	}
	return size
}

func (s *Sizes) behindElements(v reflect.Value, visits int, hidden bool) (size int64) {
	n, element := v.Len(), v.Type().Elem()
	if v.Kind() == reflect.Slice {
		size = int64(n) * int64(element.Size())
	}
	if n == 0 || visits == 0 || s.planOf(element).fixed {
		return size
	}
	samples, sum := min(n, maxSamples, visits), int64(0)
	for i := range samples {
		sum += s.behind(v.Index(int(int64(i)*int64(n)/int64(samples))), (visits-1)/samples, hidden)
	}
	return size + int64(min(float64(sum)*float64(n)/float64(samples), sizeMax))
}
