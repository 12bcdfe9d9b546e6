package loadshed

import (
	"math/bits"
	"reflect"
	"time"

	"github.com/cespare/xxhash/v2"
)

// maxFeatures is the maximum number of properties that are used to predict whether an ask will be
// quick: the receiving actor, and the first exported fields of the request.
const maxFeatures = 8

// actorFeature is the index in [features] of the hash of the receiving actor.
const actorFeature = 0

// features holds the hashes of an ask's receiving actor and request fields, from which [bypass]
// predicts whether the ask will be quick. Unused elements are 0.
type features [maxFeatures]uint32

// featuresOf hashes the id of the receiving actor and the first exported fields of msg. It
// dereferences msg if that is a pointer, but doesn't descend into the fields.
func featuresOf(actor uint64, msg any) (f features) {
	n := 0
	add := func(value uint64) {
		f[n] = uint32((value*maxFeatures+uint64(n)+1)*golden>>32) | 1
		n++
	}
	add(actor)
	v := reflect.Indirect(reflect.ValueOf(msg))
	if v.Kind() != reflect.Struct {
		add(summaryOf(v))
		return f
	}
	for i := 0; i < v.NumField() && n < maxFeatures; i++ {
		if field := v.Field(i); field.CanInterface() && field.Type().Size() > 0 {
			add(summaryOf(field))
		}
	}
	return f
}

// golden is the multiplier of Fibonacci hashing.
const golden = 0x9e3779b97f4a7c15

// summaryOf reduces the field value v to a number for hashing. Values that may select an operation,
// such as booleans, small numbers and short strings, remain distinct. Other values are reduced to
// their order of magnitude, their dynamic type, or whether they are nil.
func summaryOf(v reflect.Value) uint64 {
	const nameMax = 32
	switch kind := v.Kind(); {
	case kind == reflect.Bool && v.Bool():
		return 1
	case v.CanInt():
		return magnitudeOf(uint64(v.Int()))
	case v.CanUint():
		return magnitudeOf(v.Uint())
	case v.CanFloat():
		return magnitudeOf(uint64(int64(v.Float())))
	case kind == reflect.String && v.Len() <= nameMax:
		return xxhash.Sum64String(v.String())
	case kind == reflect.String, kind == reflect.Slice:
		return uint64(bits.Len(uint(v.Len())))
	case kind == reflect.Interface && !v.IsNil():
		return xxhash.Sum64String(v.Elem().Type().String())
	case (kind == reflect.Pointer || kind == reflect.Map) && !v.IsNil():
		return 1
	}
	return 0
}

func magnitudeOf(n uint64) uint64 {
	const maxExact = 32
	if n <= maxExact {
		return n
	}
	return maxExact + uint64(bits.Len64(n))
}

// bypass learns which asks needn't be shed because they don't use the overloaded resource. Load
// shedding groups asks by type and timeout, so one group can mix slow asks with quick ones, such as
// cache hits. bypass distinguishes them by their features: the receiving actor and the values of
// the message's fields. An ask is exempt from shedding if it has a feature for which all recent
// asks were quick.
type bypass struct {
	known [4096]feature
	slow  int // number of recent slow asks
	// wrong[i] counts the recent slow asks whose feature i had the same value as in earlier quick
	// asks. A high count means that feature i is a poor predictor.
	wrong [maxFeatures]int
}

type feature struct {
	hash uint32
	// quick counts the consecutive quick answers to asks that share one feature: the same receiving
	// actor, or a similar value in a request field.
	quick uint32
	// slowUntil is the time, in Unix nanoseconds, until which this feature can't predict a quick
	// answer, because a slow ask had it.
	slowUntil int64
}

const (
	minQuick = 3 // quick answers needed before a feature is used to predict
	// maxQuick caps a feature's count of quick answers. Colliding features decrement that count, so
	// the cap bounds how long a stale feature occupies its table entry.
	maxQuick = 16
	// slowFresh is the number of slow asks at which the counts of slow asks and wrong predictions
	// are halved.
	slowFresh = 1024
)

func (b *bypass) entry(hash uint32) *feature { return &b.known[hash>>1%uint32(len(b.known))] }

// prediction expresses how confident a [bypass] is that an ask will be answered quickly.
type prediction uint8

const (
	mayQueue prediction = iota
	// quickSoFar means that a few recent asks had the same actor or the same value in a field, and
	// all were answered quickly.
	quickSoFar
	// quickOperation means that many recent asks had the same value in a field, and all were
	// answered quickly.
	quickOperation
)

// predict estimates whether an ask with features f will be quick. It returns the most confident
// prediction of any single feature, ignoring features that have often been wrong.
func (b *bypass) predict(now time.Time, f *features) prediction {
	strongest := mayQueue
	for i, hash := range f {
		e, reliable := b.entry(hash), b.wrong[i]*8 < b.slow
		if !reliable || hash == 0 || e.hash != hash || e.quick < minQuick || now.UnixNano() < e.slowUntil {
			continue
		}
		if i != actorFeature && e.quick == maxQuick {
			return quickOperation
		}
		strongest = quickSoFar
	}
	return strongest
}

func (b *bypass) learnQuick(now time.Time, f *features) {
	for _, hash := range f {
		switch e := b.entry(hash); {
		case hash == 0:
		case e.hash == hash:
			e.quick = min(e.quick+1, maxQuick)
		case e.quick > 0:
			e.quick--
		case now.UnixNano() >= e.slowUntil:
			*e = feature{hash: hash, quick: 1}
		}
	}
}

// learnSlow records that an ask with features f was slow. Those features won't predict a quick
// answer before the time until.
func (b *bypass) learnSlow(until time.Time, f *features) {
	b.slow++
	for i, hash := range f {
		e := b.entry(hash)
		if e.hash == hash && e.quick > 0 {
			b.wrong[i]++
		}
		if hash != 0 && (e.hash == hash || e.quick == 0) {
			*e = feature{hash: hash, slowUntil: until.UnixNano()}
		}
	}
	if b.slow < slowFresh {
		return
	}
	b.slow /= 2
	for i := range b.wrong {
		b.wrong[i] /= 2
	}
}
