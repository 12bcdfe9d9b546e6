package savina;

import com.typesafe.config.ConfigFactory;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.IntToLongFunction;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import scala.Option;

/**
 * Runs workloads of the Savina suite on Apache Pekko, with the default dispatcher. They use Pekko's
 * classic API, on which the typed one is built.
 *
 * <p>The suite is the work of Shams Imam and Vivek Sarkar: "Savina - An Actor Benchmark Suite",
 * AGERE 2014. doc.go explains how these programs differ from it.
 */
public final class Savina {
  /**
   * Spawns the actors, sends their first messages, and returns how many results they will report.
   */
  interface Starter {
    int start(Base root, int n);
  }

  /**
   * An actor program whose length depends on a size n. want returns the correct sum of its results.
   */
  record Workload(Starter starter, IntToLongFunction want) {}

  /**
   * The outcome of running a workload once. The time extends from the first spawn until all actors
   * have stopped.
   */
  public record Sample(double seconds, long retries) {}

  /** The same workloads as in workload.go, in the same order. A Go test compares the names. */
  static final Map<String, Workload> WORKLOADS =
      Map.ofEntries(
          workload("ping-pong", Micro::pingPong, times(1)),
          workload("counting", Micro::counting, times(1)),
          workload("fj-through", Micro::forkJoinThroughput, times(Micro.FORK_JOIN_WORKERS)),
          workload("fj-create", Micro::forkJoinCreation, times(1)),
          workload("fibonacci", Micro::fibonacci, n -> Micro.firstFibonacci(n).value()),
          workload("thread-ring", Micro::threadRing, times(1)),
          workload("chameneos", Micro::chameneos, times(2)),
          workload("big", Micro::big, times(Micro.BIG_ACTORS)),
          workload("dictionary", Resources::dictionary, times(Resources.DICTIONARY_CLIENTS)),
          workload("buffer", Resources::boundedBuffer, Resources::wantBuffer),
          workload("philosophers", Resources::philosophers, times(Resources.SEATS)),
          workload("barber", Resources::sleepingBarber, times(1)),
          workload("smokers", Resources::cigaretteSmokers, times(1)),
          workload("logistic-map", Requests::logisticMap, Requests::wantLogisticMap),
          workload("banking", Requests::banking, Requests::wantBanking),
          workload("cobweb", Parallel::cobwebbedTree, Parallel::wantCobweb),
          workload("radix-sort", Parallel::radixSort, Parallel::wantRadixSort),
          workload("sieve", Parallel::sieve, Parallel::wantSieve));

  private static Map.Entry<String, Workload> workload(
      String name, Starter starter, IntToLongFunction want) {
    return Map.entry(name, new Workload(starter, want));
  }

  /** Returns the want function of a workload whose result is factor times its size. */
  private static IntToLongFunction times(long factor) {
    return n -> factor * n;
  }

  // Standard output carries the samples, so Pekko must not log there.
  private static final String SETTINGS = "pekko.loglevel = ERROR, pekko.stdout-loglevel = OFF";

  private final ActorSystem system =
      ActorSystem.create("savina", ConfigFactory.load(ConfigFactory.parseString(SETTINGS)));

  /**
   * Runs the named workload once with the size n. It throws an exception if the result is wrong, if
   * an actor fails, or if there is no result within a minute.
   */
  public Sample run(String name, int n) throws Exception {
    Workload workload = WORKLOADS.get(name);
    if (workload == null) {
      throw new IllegalArgumentException("there is no workload " + name);
    }
    long want = workload.want().applyAsLong(n);
    var done = new CompletableFuture<Result>();
    System.gc(); // Otherwise this sample would pay for the garbage of the previous one.
    long begun = System.nanoTime();
    Base.tell(
        system.actorOf(Props.create(Root.class, () -> new Root(workload, n, done))), Signal.START);
    Result got = done.get(1, TimeUnit.MINUTES);
    double seconds = (System.nanoTime() - begun) / 1e9;
    if (got.value() != want) {
      throw new IllegalStateException("the result is " + got.value() + ", but should be " + want);
    }
    return new Sample(seconds, got.retries());
  }

  /**
   * The parent of a workload's actors. It adds up their results, and then stops them all by
   * stopping itself.
   */
  static final class Root extends Base {
    final Workload workload;
    final int n;
    final CompletableFuture<Result> done;
    int missing; // number of results that have not arrived yet
    long value;
    long retries;

    Root(Workload workload, int n, CompletableFuture<Result> done) {
      this.workload = workload;
      this.n = n;
      this.done = done;
    }

    @Override
    public void onReceive(Object msg) {
      if (msg == Signal.START) {
        missing = workload.starter().start(this, n);
      } else if (msg instanceof Result m) {
        value += m.value();
        retries += m.retries();
        if (--missing == 0) {
          stop();
        }
      }
    }

    /** Runs if the root or any of its descendants has failed. */
    @Override
    public void preRestart(Throwable failure, Option<Object> message) {
      done.completeExceptionally(failure);
    }

    /** Runs after all children have stopped, so the measured time includes stopping them. */
    @Override
    public void postStop() {
      done.complete(new Result(value, retries));
    }
  }
}
