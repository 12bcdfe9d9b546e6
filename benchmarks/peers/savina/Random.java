package savina;

/**
 * A xorshift generator. It produces the same numbers as random.go, so both runtimes do the same
 * work.
 */
final class Random {
  private long state;

  Random(int seed) {
    state = (seed + 1) * 0x9E3779B97F4A7C15L;
  }

  private static long step(long x) {
    x ^= x << 13;
    x ^= x >>> 7;
    return x ^ x << 17;
  }

  /** Returns a number of 60 bits, which is never negative in either language. */
  long next() {
    state = step(state);
    return state >>> 4;
  }

  /** Returns a number from 0 to n - 1. */
  int below(int n) {
    return (int) (next() % n);
  }

  /** Simulates computation by advancing the generator, which takes about 2 ns for each step. */
  void work(int steps) {
    long x = state; // A local variable stays in a register, in both languages.
    for (int i = 0; i < steps; i++) {
      x = step(x);
    }
    state = x;
  }
}
