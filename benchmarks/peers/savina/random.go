package savina

// random is a xorshift generator. Random.java produces the same numbers, so both runtimes do the
// same work. Create it with seeded, because the zero value only produces zeros.
type random uint64

// seeded returns a generator for a small seed. The multiplication spreads the seed over all bits.
func seeded(seed int) random { return random(seed+1) * 0x9E3779B97F4A7C15 }

func (r random) step() random {
	r ^= r << 13
	r ^= r >> 7
	return r ^ r<<17
}

// next returns a number of 60 bits, which is never negative in either language.
func (r *random) next() int {
	*r = r.step()
	return int(*r >> 4)
}

// below returns a number in [0, n).
func (r *random) below(n int) int { return r.next() % n }

// work simulates computation by advancing the generator, which takes about 2 ns for each step.
func (r *random) work(steps int) {
	x := *r // A local variable stays in a register, in both languages.
	for range steps {
		x = x.step()
	}
	*r = x
}
