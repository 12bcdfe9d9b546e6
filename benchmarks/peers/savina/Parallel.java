package savina;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.pekko.actor.ActorRef;

/**
 * Holds the workloads that divide a computation among a tree or a pipeline of actors. parallel.go
 * has the same programs for Troupe, and describes them in more detail.
 */
final class Parallel {
  // The workload cobweb (unbalanced cobwebbed tree) grows a tree of up to n actors, and then counts
  // them in a traversal.

  static final int BRANCHING = 10;
  static final int NODE_WORK = 100;

  /** Asks the trunk whether a new node may spawn children. A refusal has no reply. */
  record MayGrow(ActorRef from) {}

  /**
   * Returns the size of the largest tree of at most n nodes: the first node, and whole sets of
   * children.
   */
  static long wantCobweb(int n) {
    return 1 + (n - 1) / BRANCHING * BRANCHING;
  }

  static int cobwebbedTree(Base root, int n) {
    Base.tell(root.spawn(Trunk.class, () -> new Trunk(n)), Signal.START);
    return 1;
  }

  /** Decides which nodes may grow, and starts the traversal when the tree is complete. */
  static final class Trunk extends Base {
    final int limit;
    final Random random = new Random(1);
    ActorRef first;
    int nodes = 1;
    int asked;

    Trunk(int limit) {
      this.limit = limit;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.START) {
        ActorRef trunk = self();
        first = spawn(Node.class, () -> new Node(trunk, new Random(1)));
        tell(first, Signal.START);
      } else if (msg instanceof MayGrow m) {
        // If no other node is going to ask, a refusal would leave the tree too small.
        boolean last = ++asked == nodes;
        if (nodes + BRANCHING <= limit && (last || random.below(2) == 0)) {
          nodes += BRANCHING;
          tell(m.from(), Signal.GROW);
        } else if (last) {
          tell(first, Signal.TRAVERSE);
        }
      } else if (msg instanceof Result m) {
        report(m.value());
      }
    }
  }

  /** This is one actor of the tree. In the traversal, it reports the size of its subtree. */
  static final class Node extends Base {
    final ActorRef trunk;
    final Random random;
    ActorRef[] children;
    long answers; // number of children that have reported
    long descendants; // sum of their reports

    Node(ActorRef trunk, Random random) {
      this.trunk = trunk;
      this.random = random;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.START) {
        random.work(NODE_WORK);
        tell(trunk, new MayGrow(self()));
      } else if (msg == Signal.GROW) {
        children = new ActorRef[BRANCHING];
        for (int i = 0; i < BRANCHING; i++) {
          var seeded = new Random(i);
          children[i] = spawn(Node.class, () -> new Node(trunk, seeded));
          tell(children[i], Signal.START);
        }
      } else if (msg == Signal.TRAVERSE) {
        random.work(NODE_WORK);
        if (children == null) {
          report(1);
        } else {
          for (ActorRef child : children) {
            tell(child, msg);
          }
        }
      } else if (msg instanceof Result m) {
        descendants += m.value();
        if (++answers == BRANCHING) {
          report(descendants + 1);
        }
      }
    }
  }

  // The workload radix-sort passes n random numbers through a pipeline with one actor for each of
  // their 60 bits, starting with the lowest.

  static final int BITS = 60;

  /** Carries one value through the pipeline of radix-sort or sieve. */
  record Number(long value) {}

  /** Adds value to a checksum that depends on the order of the values. */
  static long digest(long sum, long value) {
    return 31 * sum + value;
  }

  static long wantRadixSort(int n) {
    var r = new Random(1);
    var values = new long[n];
    for (int i = 0; i < n; i++) {
      values[i] = r.next();
    }
    Arrays.sort(values);
    long sum = 0;
    for (long v : values) {
      sum = digest(sum, v);
    }
    return sum;
  }

  static int radixSort(Base root, int n) {
    ActorRef first = root.spawn(Checker.class, () -> new Checker(n));
    for (int bit = BITS - 1; bit >= 0; bit--) {
      ActorRef next = first;
      long mask = 1L << bit;
      first = root.spawn(Stage.class, () -> new Stage(next, mask, n));
    }
    var r = new Random(1);
    for (int i = 0; i < n; i++) {
      Base.tell(first, new Number(r.next()));
    }
    return 1;
  }

  /**
   * Sorts by one bit. It forwards the numbers in which that bit is 0 at once, and the others after
   * the last number has arrived.
   */
  static final class Stage extends Base {
    final ActorRef next;
    final long mask;
    List<Object> held = new ArrayList<>(); // numbers in which the bit is 1
    int remaining;

    Stage(ActorRef next, long mask, int remaining) {
      this.next = next;
      this.mask = mask;
      this.remaining = remaining;
    }

    @Override
    public void onReceive(Object msg) {
      if ((((Number) msg).value() & mask) == 0) {
        tell(next, msg);
      } else {
        held.add(msg);
      }
      if (--remaining == 0) {
        for (Object m : held) {
          tell(next, m);
        }
        held = null;
      }
    }
  }

  /** This is the end of the pipeline. It reports the checksum of the sorted numbers. */
  static final class Checker extends Base {
    int remaining;
    long sum;

    Checker(int remaining) {
      this.remaining = remaining;
    }

    @Override
    public void onReceive(Object msg) {
      sum = digest(sum, ((Number) msg).value());
      if (--remaining == 0) {
        report(sum);
      }
    }
  }

  // The workload sieve (sieve of Eratosthenes) counts the primes below n.

  static final int PRIMES_PER_FILTER = 10;

  /**
   * Counts the primes below n. It always includes 2, because the first filter starts with that
   * prime.
   */
  static long wantSieve(int n) {
    n = Math.max(n, 3);
    var composite = new boolean[n];
    long primes = 0;
    for (int i = 2; i < n; i++) {
      if (composite[i]) {
        continue;
      }
      primes++;
      for (int k = 2 * i; k < n; k += i) {
        composite[k] = true;
      }
    }
    return primes;
  }

  static int sieve(Base root, int n) {
    ActorRef rootRef = root.self();
    ActorRef first = root.spawn(Filter.class, () -> new Filter(rootRef, 2));
    for (int candidate = 3; candidate < n; candidate += 2) {
      Base.tell(first, new Number(candidate));
    }
    Base.tell(first, new Result(0, 0));
    return 1;
  }

  /** Discards the multiples of its primes. A number that passes the last filter is a new prime. */
  static final class Filter extends Base {
    final ActorRef root;
    final int[] primes = new int[PRIMES_PER_FILTER];
    int count = 1;
    ActorRef next;

    Filter(ActorRef root, int prime) {
      this.root = root;
      primes[0] = prime;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Number m) {
        int candidate = (int) m.value();
        for (int i = 0; i < count; i++) {
          if (candidate % primes[i] == 0) {
            return;
          }
        }
        if (next != null) {
          tell(next, msg);
        } else if (count < PRIMES_PER_FILTER) {
          primes[count++] = candidate;
        } else {
          next = spawn(Filter.class, () -> new Filter(root, candidate));
        }
      } else if (msg instanceof Result m) {
        // This message follows the last candidate, and adds up the primes of all filters.
        tell(next != null ? next : root, new Result(m.value() + count, 0));
      }
    }
  }
}
