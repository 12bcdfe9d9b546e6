package savina;

import org.apache.pekko.actor.ActorRef;

/**
 * Holds the micro-benchmarks, each of which measures one basic operation of a runtime. micro.go has
 * the same programs for Troupe, and describes them in more detail.
 */
final class Micro {
  // The workload ping-pong lets two actors pass a message back and forth n times.

  /** Asks its receiver to send a pong to from. */
  record Ping(ActorRef from) {}

  static int pingPong(Base root, int n) {
    ActorRef partner = root.spawn(Ponger.class, Ponger::new);
    Base.tell(root.spawn(Pinger.class, () -> new Pinger(partner, n)), Signal.START);
    return 1;
  }

  /** Sends the next ping whenever a pong arrives, and reports the number of pongs. */
  static final class Pinger extends Base {
    final ActorRef partner;
    final int rounds;
    int pongs;

    Pinger(ActorRef partner, int rounds) {
      this.partner = partner;
      this.rounds = rounds;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.PONG) {
        pongs++;
      }
      if (pongs < rounds) {
        tell(partner, new Ping(self()));
      } else {
        report(pongs);
      }
    }
  }

  /** Answers each ping. */
  static final class Ponger extends Base {
    @Override
    public void onReceive(Object msg) {
      tell(((Ping) msg).from(), Signal.PONG);
    }
  }

  // The workload counting lets one actor send n messages to another, which counts them.

  static int counting(Base root, int n) {
    ActorRef counter = root.spawn(Counter.class, Counter::new);
    for (int i = 0; i < n; i++) {
      Base.tell(counter, Signal.INCREMENT);
    }
    Base.tell(counter, Signal.FINISH);
    return 1;
  }

  /** Counts increments, and reports their number when it is told to finish. */
  static final class Counter extends Base {
    long count;

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.INCREMENT) {
        count++;
      } else if (msg == Signal.FINISH) {
        report(count);
      }
    }
  }

  // The workload fj-through (fork-join throughput) lets one actor send n messages to each of 60
  // counters, in turn.

  static final int FORK_JOIN_WORKERS = 60;

  static int forkJoinThroughput(Base root, int n) {
    var workers = new ActorRef[FORK_JOIN_WORKERS];
    for (int i = 0; i < workers.length; i++) {
      workers[i] = root.spawn(Counter.class, Counter::new);
    }
    for (int i = 0; i < n; i++) {
      for (ActorRef w : workers) {
        Base.tell(w, Signal.INCREMENT);
      }
    }
    for (ActorRef w : workers) {
      Base.tell(w, Signal.FINISH);
    }
    return workers.length;
  }

  // The workload fj-create (fork-join creation) lets one actor spawn n children, each of which
  // answers one message and stops.

  static int forkJoinCreation(Base root, int n) {
    for (int i = 0; i < n; i++) {
      Base.tell(root.spawn(OneShot.class, OneShot::new), Signal.START);
    }
    return n;
  }

  /** Reports the result 1 for its first message, and stops. */
  static final class OneShot extends Base {
    @Override
    public void onReceive(Object msg) {
      report(1);
      stop();
    }
  }

  // The workload fibonacci computes the first Fibonacci number that is at least n, with one actor
  // for each recursive call.

  /** Asks for the Fibonacci number with the given index. */
  record Term(int index) {}

  record Fibonacci(int index, long value) {}

  /** Returns the first Fibonacci number that is not below atLeast, and its index. */
  static Fibonacci firstFibonacci(int atLeast) {
    int index = 2;
    long value = 1;
    for (long before = 1; value < atLeast; index++) {
      value += before;
      before = value - before;
    }
    return new Fibonacci(index, value);
  }

  static int fibonacci(Base root, int n) {
    Base.tell(root.spawn(Adder.class, Adder::new), new Term(firstFibonacci(n).index()));
    return 1;
  }

  /** Computes one Fibonacci number by adding the results of two children. */
  static final class Adder extends Base {
    long sum;
    int answers;

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Term m) {
        if (m.index() <= 2) {
          report(1);
          stop();
          return;
        }
        tell(spawn(Adder.class, Adder::new), new Term(m.index() - 1));
        tell(spawn(Adder.class, Adder::new), new Term(m.index() - 2));
      } else if (msg instanceof Result m) {
        sum += m.value();
        if (++answers == 2) {
          report(sum);
          stop();
        }
      }
    }
  }

  // The workload thread-ring passes a token n times to the next actor in a ring of 100.

  static final int RING_ACTORS = 100;

  /** Travels around the ring, and counts how often it has been passed on. */
  record Token(int hops) {}

  static int threadRing(Base root, int n) {
    var ring = new ActorRef[RING_ACTORS];
    for (int i = 0; i < ring.length; i++) {
      int next = (i + 1) % RING_ACTORS;
      ring[i] = root.spawn(Relay.class, () -> new Relay(ring, next, n));
    }
    Base.tell(ring[0], new Token(0));
    return 1;
  }

  /** This is one actor of the ring. It reports the hops of the token when they reach the limit. */
  static final class Relay extends Base {
    final ActorRef[] ring; // shared; filled before the first message is sent
    final int next;
    final int limit;

    Relay(ActorRef[] ring, int next, int limit) {
      this.ring = ring;
      this.next = next;
      this.limit = limit;
    }

    @Override
    public void onReceive(Object msg) {
      int hops = ((Token) msg).hops();
      if (hops < limit) {
        tell(ring[next], new Token(hops + 1));
      } else {
        report(hops);
      }
    }
  }

  // The workload chameneos sends 100 creatures to a mall, which pairs them n times.

  static final int CREATURES = 100;

  /** Asks the mall for a partner. The mall forwards it to the creature that is waiting. */
  record Meet(int colour, ActorRef from) {}

  /** Tells a creature the colour that it has after a meeting. */
  record Change(int colour) {}

  static int chameneos(Base root, int n) {
    ActorRef mall = root.spawn(Mall.class, () -> new Mall(n));
    for (int i = 0; i < CREATURES; i++) {
      int colour = i % 3;
      Base.tell(root.spawn(Creature.class, () -> new Creature(mall, colour)), Signal.START);
    }
    return CREATURES;
  }

  /** Pairs its visitors. After the last meeting, it tells each visitor to finish. */
  static final class Mall extends Base {
    int meetings; // number of meetings that remain
    ActorRef waiting;

    Mall(int meetings) {
      this.meetings = meetings;
    }

    @Override
    public void onReceive(Object msg) {
      ActorRef visitor = ((Meet) msg).from();
      if (meetings == 0) {
        tell(visitor, Signal.FINISH);
      } else if (waiting == null) {
        waiting = visitor;
      } else {
        tell(waiting, msg);
        waiting = null;
        meetings--;
      }
    }
  }

  /** Visits the mall until it is told to finish, and then reports its number of meetings. */
  static final class Creature extends Base {
    final ActorRef mall;
    int colour;
    int meetings;

    Creature(ActorRef mall, int colour) {
      this.mall = mall;
      this.colour = colour;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Meet m) {
        colour = (6 - colour - m.colour()) % 3; // the third colour, or the same if both are equal
        meetings++;
        tell(m.from(), new Change(colour));
      } else if (msg instanceof Change m) {
        colour = m.colour();
        meetings++;
      } else if (msg == Signal.FINISH) {
        report(meetings);
        return;
      }
      tell(mall, new Meet(colour, self()));
    }
  }

  // The workload big lets each of 120 actors ping a random one of them and wait for the answer, n
  // times.

  static final int BIG_ACTORS = 120;

  static int big(Base root, int n) {
    var all = new ActorRef[BIG_ACTORS];
    for (int i = 0; i < all.length; i++) {
      var random = new Random(i);
      all[i] = root.spawn(Peer.class, () -> new Peer(all, n, random));
    }
    for (ActorRef p : all) {
      Base.tell(p, Signal.START);
    }
    return all.length;
  }

  /** Sends its own pings one at a time, and answers those of the other peers. */
  static final class Peer extends Base {
    final ActorRef[] all; // shared; filled before the first message is sent
    final int rounds;
    final Random random;
    int pongs;

    Peer(ActorRef[] all, int rounds, Random random) {
      this.all = all;
      this.rounds = rounds;
      this.random = random;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Ping m) {
        tell(m.from(), Signal.PONG);
        return;
      }
      if (msg == Signal.PONG) {
        pongs++;
      }
      if (pongs < rounds) {
        tell(all[random.below(all.length)], new Ping(self()));
      } else {
        report(pongs);
      }
    }
  }
}
