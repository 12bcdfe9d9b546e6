package savina;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import org.apache.pekko.actor.ActorRef;

/**
 * Holds the workloads in which many actors compete for a resource that one actor manages.
 * resources.go has the same programs for Troupe, and describes them in more detail.
 */
final class Resources {
  // The workload dictionary lets 20 clients make n requests each, one at a time, to an actor that
  // holds a map.

  static final int DICTIONARY_CLIENTS = 20;
  static final int DICTIONARY_KEYS = 4096;

  record Read(int key, ActorRef from) {}

  record Write(int key, int value, ActorRef from) {}

  /** This is the reply to a read or write. It holds the key's value, or 0 if the key has none. */
  record Entry(int value) {}

  static int dictionary(Base root, int n) {
    ActorRef store = root.spawn(Store.class, Store::new);
    for (int i = 0; i < DICTIONARY_CLIENTS; i++) {
      var random = new Random(i);
      Base.tell(root.spawn(Client.class, () -> new Client(store, n, random)), Signal.START);
    }
    return DICTIONARY_CLIENTS;
  }

  /** This is the actor that holds the map. */
  static final class Store extends Base {
    final Map<Integer, Integer> map = new HashMap<>();

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Read m) {
        tell(m.from(), new Entry(map.getOrDefault(m.key(), 0)));
      } else if (msg instanceof Write m) {
        map.put(m.key(), m.value());
        tell(m.from(), new Entry(m.value()));
      }
    }
  }

  /** Makes random requests. It always writes the value key+1, so it can check each reply. */
  static final class Client extends Base {
    final ActorRef store;
    final Random random;
    int remaining;
    int key;
    int correct;

    Client(ActorRef store, int remaining, Random random) {
      this.store = store;
      this.remaining = remaining;
      this.random = random;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Entry m && (m.value() == 0 || m.value() == key + 1)) {
        correct++;
      }
      if (remaining == 0) {
        report(correct);
        return;
      }
      remaining--;
      key = random.below(DICTIONARY_KEYS);
      if (random.below(10) == 0) {
        tell(store, new Write(key, key + 1, self()));
      } else {
        tell(store, new Read(key, self()));
      }
    }
  }

  // The workload buffer lets 40 producers create n items each, which a manager with a buffer for 50
  // items distributes to 40 consumers.

  static final int PRODUCERS = 40;
  static final int CONSUMERS = 40;
  static final int BUFFER_CAPACITY = 50;
  static final int ITEM_WORK = 100;

  /** This is a producer's product. The manager forwards it to a consumer. */
  record Item(int value, ActorRef from) {}

  /** Tells the manager that a consumer is ready for another item. */
  record Consumed(ActorRef from) {}

  static long wantBuffer(int n) {
    return (long) PRODUCERS * n * (n + 1) / 2;
  }

  static int boundedBuffer(Base root, int n) {
    ActorRef rootRef = root.self();
    Base.tell(root.spawn(Manager.class, () -> new Manager(rootRef, n)), Signal.START);
    return CONSUMERS;
  }

  /** Spawns the producers and consumers, and buffers the items that no consumer is ready for. */
  static final class Manager extends Base {
    final ActorRef root;
    final int perProducer;
    final ArrayDeque<Item> items = new ArrayDeque<>();
    final ArrayDeque<ActorRef> paused = new ArrayDeque<>(); // producers that wait for capacity
    final ArrayDeque<ActorRef> idle = new ArrayDeque<>(); // consumers that wait for an item
    int remaining;

    Manager(ActorRef root, int perProducer) {
      this.root = root;
      this.perProducer = perProducer;
      remaining = PRODUCERS * perProducer;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Item m) {
        if (!idle.isEmpty()) {
          tell(idle.poll(), m);
        } else {
          items.add(m);
        }
        // Reserve capacity for one item from each producer, which may already be in the mailbox.
        if (items.size() < BUFFER_CAPACITY - PRODUCERS) {
          tell(m.from(), Signal.PRODUCE);
        } else {
          paused.add(m.from());
        }
      } else if (msg instanceof Consumed m) {
        if (!items.isEmpty()) {
          tell(m.from(), items.poll());
        } else {
          idle.add(m.from());
        }
        if (!paused.isEmpty()) {
          tell(paused.poll(), Signal.PRODUCE);
        }
        if (--remaining == 0) {
          for (ActorRef c : idle) {
            tell(c, Signal.FINISH);
          }
        }
      } else if (msg == Signal.START) {
        for (int i = 0; i < CONSUMERS; i++) {
          var random = new Random(i);
          idle.add(spawn(Consumer.class, () -> new Consumer(root, random)));
        }
        for (int i = 0; i < PRODUCERS; i++) {
          var random = new Random(i);
          tell(spawn(Producer.class, () -> new Producer(perProducer, random)), Signal.PRODUCE);
        }
      }
    }
  }

  /** Creates one item for each request of the manager, until it has reached its limit. */
  static final class Producer extends Base {
    final int limit;
    final Random random;
    int made;

    Producer(int limit, Random random) {
      this.limit = limit;
      this.random = random;
    }

    @Override
    public void onReceive(Object msg) {
      if (made < limit) {
        random.work(ITEM_WORK);
        tell(parent(), new Item(++made, self()));
      }
    }
  }

  /** Adds up the values of its items, and reports the sum when it is told to finish. */
  static final class Consumer extends Base {
    final ActorRef root;
    final Random random;
    long sum;

    Consumer(ActorRef root, Random random) {
      this.root = root;
      this.random = random;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Item m) {
        random.work(ITEM_WORK);
        sum += m.value();
        tell(parent(), new Consumed(self()));
      } else if (msg == Signal.FINISH) {
        tell(root, new Result(sum, 0));
      }
    }
  }

  // The workload philosophers (dining philosophers) lets 20 philosophers at a round table eat n
  // times each.

  static final int SEATS = 20;

  /** Asks the waiter for both forks of a seat. */
  record Hungry(int seat, ActorRef from) {}

  /** Returns both forks of a seat to the waiter. */
  record Sated(int seat) {}

  static int philosophers(Base root, int n) {
    ActorRef waiter = root.spawn(Waiter.class, Waiter::new);
    for (int i = 0; i < SEATS; i++) {
      int seat = i;
      Base.tell(
          root.spawn(Philosopher.class, () -> new Philosopher(waiter, seat, n)), Signal.START);
    }
    return SEATS;
  }

  /** Tracks which forks are in use. Seat i needs the forks i and i+1. */
  static final class Waiter extends Base {
    final boolean[] taken = new boolean[SEATS];

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Hungry m) {
        int left = m.seat();
        int right = (m.seat() + 1) % SEATS;
        if (taken[left] || taken[right]) {
          tell(m.from(), Signal.REFUSED);
          return;
        }
        taken[left] = taken[right] = true;
        tell(m.from(), Signal.GRANTED);
      } else if (msg instanceof Sated m) {
        taken[m.seat()] = taken[(m.seat() + 1) % SEATS] = false;
      }
    }
  }

  /** Asks for its forks until it has eaten limit meals. */
  static final class Philosopher extends Base {
    final ActorRef waiter;
    final int seat;
    final int limit;
    long meals;
    long retries;

    Philosopher(ActorRef waiter, int seat, int limit) {
      this.waiter = waiter;
      this.seat = seat;
      this.limit = limit;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.START) {
        tell(waiter, new Hungry(seat, self()));
      } else if (msg == Signal.REFUSED) {
        retries++;
        tell(waiter, new Hungry(seat, self()));
      } else if (msg == Signal.GRANTED) {
        tell(waiter, new Sated(seat));
        if (++meals < limit) {
          tell(self(), Signal.START);
        } else {
          tell(parent(), new Result(meals, retries));
        }
      }
    }
  }

  // The workload barber (sleeping barber) sends n customers, each a new actor, to a waiting room
  // with 1,000 chairs.

  static final int CHAIRS = 1000;
  static final int BARBER_WORK = 1000;

  /** Announces a customer to the waiting room, which forwards it to the barber. */
  record Enter(ActorRef customer) {}

  /** Tells the street that a customer has found the waiting room full. */
  record TurnedAway(ActorRef customer) {}

  static int sleepingBarber(Base root, int n) {
    ActorRef room = root.spawn(WaitingRoom.class, WaitingRoom::new);
    Base.tell(root.spawn(Street.class, () -> new Street(room, n)), Signal.START);
    return 1;
  }

  /** Spawns the customers, and sends those that were turned away to the room again. */
  static final class Street extends Base {
    final ActorRef room;
    final int customers;
    final Random random = new Random(1);
    long served;
    long retries;

    Street(ActorRef room, int customers) {
      this.room = room;
      this.customers = customers;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.START) {
        for (int i = 0; i < customers; i++) {
          tell(room, new Enter(spawn(Customer.class, Customer::new)));
          random.work(10 + random.below(BARBER_WORK));
        }
      } else if (msg instanceof TurnedAway m) {
        retries++;
        tell(room, new Enter(m.customer()));
      } else if (msg instanceof Result && ++served == customers) {
        tell(parent(), new Result(served, retries));
      }
    }
  }

  /** Queues the customers, and passes them to the barber one at a time. */
  static final class WaitingRoom extends Base {
    final ActorRef barber = spawn(Barber.class, Barber::new);
    final ArrayDeque<Enter> waiting = new ArrayDeque<>();
    boolean asleep = true; // set while the barber has no customer

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Enter m) {
        if (asleep) {
          asleep = false;
          tell(barber, m);
        } else if (waiting.size() < CHAIRS) {
          waiting.add(m);
          tell(m.customer(), Signal.WAIT);
        } else {
          tell(m.customer(), Signal.REFUSED);
        }
      } else if (msg == Signal.NEXT) {
        asleep = waiting.isEmpty();
        if (!asleep) {
          tell(barber, waiting.poll());
        }
      }
    }
  }

  /** Computes for a random time for each customer, and then asks the room for the next one. */
  static final class Barber extends Base {
    final Random random = new Random(2);

    @Override
    public void onReceive(Object msg) {
      ActorRef customer = ((Enter) msg).customer();
      tell(customer, Signal.CUT_BEGUN);
      random.work(10 + random.below(BARBER_WORK));
      tell(customer, Signal.CUT_DONE);
      tell(parent(), Signal.NEXT);
    }
  }

  /** Reports to the street when it is turned away or has had its haircut. */
  static final class Customer extends Base {
    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.REFUSED) {
        tell(parent(), new TurnedAway(self()));
      } else if (msg == Signal.CUT_DONE) {
        report(1);
        stop();
      }
    }
  }

  // The workload smokers (cigarette smokers) lets an arbiter put supplies on a table n times, each
  // time for a random one of 200 smokers.

  static final int SMOKERS = 200;
  static final int SMOKE_WORK = 1000;

  /** Lets a smoker smoke, which means computing for the given number of steps. */
  record Supply(int steps, ActorRef from) {}

  static int cigaretteSmokers(Base root, int n) {
    var all = new ActorRef[SMOKERS];
    for (int i = 0; i < all.length; i++) {
      var random = new Random(i);
      all[i] = root.spawn(Smoker.class, () -> new Smoker(random));
    }
    Base.tell(root.spawn(Arbiter.class, () -> new Arbiter(all, n)), Signal.TABLE_FREE);
    return all.length;
  }

  /** Supplies a random smoker whenever the table is free. */
  static final class Arbiter extends Base {
    final ActorRef[] smokers;
    final Random random = new Random(1);
    int remaining;

    Arbiter(ActorRef[] smokers, int remaining) {
      this.smokers = smokers;
      this.remaining = remaining;
    }

    @Override
    public void onReceive(Object msg) {
      if (remaining == 0) {
        for (ActorRef s : smokers) {
          tell(s, Signal.FINISH);
        }
        return;
      }
      remaining--;
      ActorRef chosen = smokers[random.below(SMOKERS)];
      tell(chosen, new Supply(10 + random.below(SMOKE_WORK), self()));
    }
  }

  /** Counts its supplies, and reports their number when it is told to finish. */
  static final class Smoker extends Base {
    final Random random;
    int smoked;

    Smoker(Random random) {
      this.random = random;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg instanceof Supply m) {
        tell(m.from(), Signal.TABLE_FREE);
        random.work(m.steps());
        smoked++;
      } else if (msg == Signal.FINISH) {
        report(smoked);
      }
    }
  }
}
