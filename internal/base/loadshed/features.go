package loadshed

import (
	"math/bits"
	"reflect"
	"time"

	"github.com/cespare/xxhash/v2"
)

// maxFeatures is the number of features of an ask: its actor, and the first fields of its request.
const maxFeatures = 8

// actorFeature is the index of the feature that stands for the actor.
const actorFeature = 0

// features describe an ask by hashes, which are 0 where there is no feature.
type features [maxFeatures]uint32

// featuresOf reads only the exported fields of the request itself, and of the struct to which a request points.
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

// summaryOf returns the value itself if it may name an operation, and otherwise its magnitude or its presence.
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

// bypass learns which asks of a class don't need the bottleneck, although their type and timeout are those of the others.
// An ask bypasses the limit if all recent asks with one of its features were quick.
type bypass struct {
	known [4096]feature
	slow  int              // asks, recently
	wrong [maxFeatures]int // among them, those that share the feature at an index with quick asks
}

type feature struct {
	hash      uint32
	quick     uint32 // answers in a row
	slowUntil int64  // in Unix nanoseconds
}

const (
	minQuick  = 3    // answers after which a feature predicts
	maxQuick  = 16   // bounds how long a feature defends its entry against others
	slowFresh = 1024 // asks after which the counts of wrong predictions are halved
)

func (b *bypass) entry(hash uint32) *feature { return &b.known[hash>>1%uint32(len(b.known))] }

// prediction says what the features of an ask predict.
type prediction uint8

const (
	mayQueue       prediction = iota
	quickSoFar                // the actor, or the value of a field, has had a few answers, and all were quick
	quickOperation            // the value of a field has had many answers, and all were quick
)

// predict returns the strongest prediction of the reliable features.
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

// learnSlow keeps the features from predicting until some time.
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
