package savina;

import org.apache.pekko.actor.AbstractActorWithStash;
import org.apache.pekko.actor.ActorRef;

/**
 * Holds the workloads in which an actor must wait for a reply before it can continue its work.
 * requests.go has the same programs for Troupe, and describes them in more detail.
 */
final class Requests {
  // The workload logistic-map sends 10 actors n orders each to compute the next term of a series.

  static final int SERIES_COUNT = 10;

  /** Asks a helper for the term that follows x. */
  record Compute(double x, ActorRef from) {}

  /** This is the helper's reply, with the next term. */
  record Computed(double x) {}

  static double rateOf(int series) {
    return 3.46 + series / 400.0;
  }

  static double startOf(int series) {
    return (series + 1) / 400.0;
  }

  static long wantLogisticMap(int n) {
    long sum = 0;
    for (int i = 0; i < SERIES_COUNT; i++) {
      double rate = rateOf(i);
      double x = startOf(i);
      for (int k = 0; k < n; k++) {
        x = rate * x * (1 - x);
      }
      sum += n + (long) (x * 1e9);
    }
    return sum;
  }

  static int logisticMap(Base root, int n) {
    var all = new ActorRef[SERIES_COUNT];
    for (int i = 0; i < all.length; i++) {
      double rate = rateOf(i);
      double x = startOf(i);
      ActorRef helper = root.spawn(Computer.class, () -> new Computer(rate));
      all[i] = root.spawn(Series.class, () -> new Series(helper, x));
    }
    for (int i = 0; i < n; i++) {
      for (ActorRef s : all) {
        Base.tell(s, Signal.ADVANCE);
      }
    }
    for (ActorRef s : all) {
      Base.tell(s, Signal.FINISH);
    }
    return all.length;
  }

  /** Holds the latest term of one series. It has at most one open request to its helper. */
  static final class Series extends Base {
    final ActorRef helper;
    double x;
    int orders;
    int terms;
    boolean busy; // set while a request to the helper is open
    boolean ending; // set once the last order has arrived

    Series(ActorRef helper, double x) {
      this.helper = helper;
      this.x = x;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.ADVANCE) {
        orders++;
      } else if (msg == Signal.FINISH) {
        ending = true;
      } else if (msg instanceof Computed m) {
        x = m.x();
        busy = false;
        terms++;
      }
      if (busy) {
        return;
      }
      if (terms < orders) {
        busy = true;
        tell(helper, new Compute(x, self()));
      } else if (ending) {
        report(terms + (long) (x * 1e9));
      }
    }
  }

  /** This is the helper of one series. It applies the logistic map with its growth rate. */
  static final class Computer extends Base {
    final double rate;

    Computer(double rate) {
      this.rate = rate;
    }

    @Override
    public void onReceive(Object msg) {
      var m = (Compute) msg;
      tell(m.from(), new Computed(rate * m.x() * (1 - m.x())));
    }
  }

  // The workload banking lets a teller order n transfers among 1,000 accounts.

  static final int ACCOUNTS = 1000;

  /** Orders an account to pay an amount to another account. */
  record Transfer(int amount, ActorRef to) {}

  /** Adds an amount to an account, which confirms that to the payer. */
  record Credit(int amount, ActorRef from) {}

  record Order(int from, int to, int amount) {}

  /**
   * Draws the next transfer. The payer is among the first 80 % of the accounts, and the recipient
   * has a higher number.
   */
  static Order randomTransfer(Random r) {
    int from = r.below(ACCOUNTS * 8 / 10);
    int to = from + 1 + r.below(ACCOUNTS - from - 1);
    return new Order(from, to, 1 + r.below(1000));
  }

  /**
   * Returns the sum of all final balances, each multiplied by its account's number. Without those
   * weights, the sum would be 0 even if transfers were lost.
   */
  static long wantBanking(int n) {
    var r = new Random(1);
    long sum = 0;
    for (int i = 0; i < n; i++) {
      Order o = randomTransfer(r);
      sum += (o.to() - o.from()) * o.amount();
    }
    return sum;
  }

  static int banking(Base root, int n) {
    var all = new ActorRef[ACCOUNTS];
    ActorRef teller = root.spawn(Teller.class, () -> new Teller(all, n));
    for (int i = 0; i < all.length; i++) {
      int number = i;
      all[i] = root.spawn(Account.class, () -> new Account(number, teller));
    }
    Base.tell(teller, Signal.START);
    return all.length;
  }

  /** Orders all transfers at once, and tells the accounts to finish when all are confirmed. */
  static final class Teller extends Base {
    final ActorRef[] accounts; // shared; filled before the first message is sent
    int open; // number of transfers that have not been confirmed yet

    Teller(ActorRef[] accounts, int open) {
      this.accounts = accounts;
      this.open = open;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.START) {
        var r = new Random(1);
        for (int i = 0; i < open; i++) {
          Order o = randomTransfer(r);
          tell(accounts[o.from()], new Transfer(o.amount(), accounts[o.to()]));
        }
      } else if (msg == Signal.CONFIRMED && --open == 0) {
        for (ActorRef a : accounts) {
          tell(a, Signal.FINISH);
        }
      }
    }
  }

  /** Holds a balance, and makes one transfer at a time. */
  static final class Account extends AbstractActorWithStash {
    final ActorRef teller;
    final int number;
    long balance;
    long stashed;
    boolean waiting; // set until the recipient has confirmed the current transfer

    Account(int number, ActorRef teller) {
      this.number = number;
      this.teller = teller;
    }

    @Override
    public Receive createReceive() {
      return receiveBuilder().matchAny(this::onReceive).build();
    }

    void onReceive(Object msg) {
      if (msg == Signal.CONFIRMED) {
        waiting = false;
        Base.tell(teller, msg);
        unstashAll();
      } else if (waiting) {
        stashed++;
        stash();
      } else if (msg instanceof Transfer m) {
        balance -= m.amount();
        waiting = true;
        Base.tell(m.to(), new Credit(m.amount(), self()));
      } else if (msg instanceof Credit m) {
        balance += m.amount();
        Base.tell(m.from(), Signal.CONFIRMED);
      } else if (msg == Signal.FINISH) {
        Base.tell(getContext().getParent(), new Result(number * balance, stashed));
      }
    }
  }
}
