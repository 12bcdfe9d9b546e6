import com.fasterxml.jackson.annotation.JsonCreator;
import com.typesafe.config.ConfigFactory;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;
import java.util.function.ObjIntConsumer;
import java.util.stream.Stream;
import org.apache.pekko.actor.AddressFromURIString;
import org.apache.pekko.actor.typed.*;
import org.apache.pekko.actor.typed.javadsl.*;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.sharding.typed.javadsl.*;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.cluster.typed.Join;
import org.apache.pekko.persistence.typed.PersistenceId;
import org.apache.pekko.persistence.typed.javadsl.*;
import savina.Savina;

/** The workloads of workload.go with Apache Pekko's typed Java API. main.go describes the arguments and the output. */
public class Workloads {
  public interface Serialized {}
  public interface Command extends Serialized {}
  public record Note(long n, String text) implements Command {}
  public record Count(long n, ActorRef<Total> replyTo) implements Command {}
  public record Total(long n) implements Serialized {
    @JsonCreator(mode = JsonCreator.Mode.PROPERTIES)
    public Total {}
  }
  public record Deposit(long amount, String text, ActorRef<Total> replyTo) implements Serialized {}
  public record Deposited(long amount, String text) implements Serialized {}
  record Tick(long n) implements Command {}
  record Ball(long trips, ActorRef<Ball> from) {}
  record Greeting(CountDownLatch greeted) implements Command {}

  static final String NOTE = "x".repeat(16), MEMO = "x".repeat(100);
  static final Duration TIMEOUT = Duration.ofMinutes(1);
  static final int ENTITIES = 1000, CALLERS = 256, ASKERS = 64, ASK_EVERY_MILLIS = 50;
  static final EntityTypeKey<Command> COUNTERS = EntityTypeKey.create(Command.class, "counter");
  static final EntityTypeKey<Deposit> ACCOUNTS = EntityTypeKey.create(Deposit.class, "account");

  /** Counts what it is told, and adds the number in a question. It avoids a ReceiveBuilder, which would be slower. */
  static final class Counter extends ExtensibleBehavior<Command> {
    private long told;

    @Override
    public Behavior<Command> receive(TypedActorContext<Command> ctx, Command message) {
      if (message instanceof Count count) count.replyTo().tell(new Total(told + count.n()));
      else if (message instanceof Greeting greeting) greeting.greeted().countDown();
      else told++;
      return this;
    }

    @Override
    public Behavior<Command> receiveSignal(TypedActorContext<Command> ctx, Signal signal) {
      return Behaviors.unhandled();
    }
  }

  static final class Account extends EventSourcedBehavior<Deposit, Deposited, Long> {
    Account(String id) {
      super(PersistenceId.of(ACCOUNTS.name(), id));
    }

    @Override
    public Long emptyState() {
      return 0L;
    }

    @Override
    public CommandHandler<Deposit, Deposited, Long> commandHandler() {
      return (balance, d) -> Effect().persist(new Deposited(d.amount(), d.text())).thenReply(d.replyTo(), Total::new);
    }

    @Override
    public EventHandler<Long, Deposited> eventHandler() {
      return (balance, event) -> balance + event.amount();
    }
  }

  final String group;
  final AtomicLong started = new AtomicLong(); // new accounts
  final ActorSystem<SpawnProtocol.Command> system;
  ActorRef<Command> counter;
  ClusterSharding sharding;

  Workloads(String group, boolean host, String database) throws Exception {
    this.group = group;
    String settings = """
        pekko.loglevel = ERROR
        pekko.stdout-loglevel = OFF
        pekko.actor.provider = %s
        pekko.actor.serialization-bindings { "Workloads$Serialized" = jackson-cbor }
        pekko.remote.artery.canonical { hostname = "127.0.0.1", port = 0 }
        pekko.cluster.roles = [%s]
        """.formatted(group.startsWith("L") ? "local" : group.startsWith("R") ? "remote" : "cluster", host ? "host" : "");
    if (group.equals("R1") || group.equals("C2")) { // the default queue drops what exceeds 3,072 messages, as in a cold open loop
      settings += "pekko.remote.artery.advanced.outbound-message-queue-size = 2000000\n";
    }
    if (group.equals("G")) { // without a provider, Pekko downs nobody
      settings += "pekko.cluster.downing-provider-class = org.apache.pekko.cluster.sbr.SplitBrainResolverProvider\n";
    }
    if (host && group.startsWith("P")) settings += journal(URI.create(database));
    system = ActorSystem.create(SpawnProtocol.create(), "bench", ConfigFactory.load(ConfigFactory.parseString(settings)));
  }

  /** Creates the journal's tables, and returns the journal's settings. */
  static String journal(URI database) throws Exception {
    String url = "jdbc:postgresql://%s:%d%s?reWriteBatchedInserts=true".formatted(database.getHost(), database.getPort(), database.getPath());
    String[] login = (database.getUserInfo() + ":").split(":", -1);
    try (var connection = DriverManager.getConnection(url, login[0], login[1]);
        var schema = Workloads.class.getResourceAsStream("/schema/postgres/postgres-create-schema.sql")) {
      for (String statement : new String(schema.readAllBytes()).split(";")) {
        if (!statement.isBlank()) connection.createStatement().execute(statement);
      }
    }
    return """
        pekko.persistence.journal.plugin = jdbc-journal
        pekko.persistence.snapshot-store.plugin = jdbc-snapshot-store
        jdbc-journal.use-shared-db = slick
        jdbc-snapshot-store.use-shared-db = slick
        pekko-persistence-jdbc.shared-databases.slick {
          profile = "slick.jdbc.PostgresProfile$"
          db { url = "%s", user = "%s", password = "%s", driver = org.postgresql.Driver }
        }
        """.formatted(url, login[0], login[1]);
  }

  <T> ActorRef<T> spawn(Behavior<T> behavior) {
    return AskPattern.<SpawnProtocol.Command, ActorRef<T>>ask(
        system, to -> new SpawnProtocol.Spawn<>(behavior, "", Props.empty(), to), TIMEOUT, system.scheduler()).toCompletableFuture().join();
  }

  ClusterSharding join(String seed) throws InterruptedException {
    var cluster = Cluster.get(system);
    cluster.manager().tell(Join.create(AddressFromURIString.parse(seed)));
    var sharding = ClusterSharding.get(system);
    if (group.startsWith("P")) sharding.init(Entity.of(ACCOUNTS, e -> new Account(e.getEntityId())).withRole("host"));
    else sharding.init(Entity.of(COUNTERS, e -> new Counter()).withRole("host"));
    while (cluster.selfMember().status() != MemberStatus.up()) Thread.sleep(10);
    return sharding;
  }

  /** Starts the host, and returns its address. */
  String serve(String where) throws InterruptedException {
    if (group.startsWith("R")) return ActorRefResolver.get(system).toSerializationFormat(spawn(new Counter()));
    join(group.equals("G") && !where.equals("-") ? where : system.address().toString());
    return system.address().toString();
  }

  /** Returns a function that does a number of a workload's operations in a closed loop. */
  ObjIntConsumer<String> operations(String host) throws InterruptedException {
    switch (group) {
      case "L1":
        return ofAnyWorkload(tells(spawn(new Counter()), i -> new Tick(i)));
      case "R1":
        return ofAnyWorkload(tells(ActorRefResolver.get(system).resolveActorRef(host), i -> new Note(i, NOTE)));
      case "L4":
        return ofAnyWorkload(this::pingPong);
      case "L6":
        return null; // see spawns, which measures its own time
      case "L5":
        counter = spawn(new Counter());
        break;
      case "R3":
        counter = ActorRefResolver.get(system).resolveActorRef(host);
        break;
      default:
        sharding = join(host);
    }
    return (id, n) -> calls(n, group.equals("P") ? CALLERS : Set.of("L5cw", "R3w", "C2cw").contains(id) ? ASKERS : 1, checkedCall(id));
  }

  static ObjIntConsumer<String> ofAnyWorkload(IntConsumer operations) {
    return (id, n) -> operations.accept(n);
  }

  /** Returns a function that makes the ask number i of a workload. */
  IntFunction<CompletionStage<Total>> call(String id) {
    return switch (id) {
      // This ask doesn't block, so it is the counterpart of all of Troupe's asks, and of the bare Go channel.
      case "L5", "L5w", "L5cw", "L5b", "L5t", "R3w" -> i -> AskPattern.ask(counter, to -> new Count(i, to), TIMEOUT, system.scheduler());
      case "C2", "C2o", "C2cw" -> i -> sharding.entityRefFor(COUNTERS, "e" + i % ENTITIES).ask(to -> new Count(i, to), TIMEOUT);
      case "Pc" -> i -> deposit("n" + started.incrementAndGet());
      default -> i -> deposit("e" + i % ENTITIES);
    };
  }

  /** An ask, and the check of its answer. They are separate because a further stage of the future would cost time. */
  record CheckedCall(IntFunction<CompletionStage<Total>> ask, boolean stored) {
    boolean isRight(int i, Total answer) {
      return stored ? answer.n() >= 1 : answer.n() == i;
    }
  }

  CheckedCall checkedCall(String id) {
    return new CheckedCall(call(id), group.equals("P"));
  }

  CompletionStage<Total> deposit(String account) {
    return sharding.entityRefFor(ACCOUNTS, account).ask(to -> new Deposit(1, MEMO, to), TIMEOUT);
  }

  /** Asks entities until each has answered, and marks them. It counts the entities without a mark. */
  String rollCall(int entities) throws InterruptedException {
    var answers = Stream.generate(CompletableFuture<Total>::new).limit(entities).toList();
    var all = CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new));
    var done = new CountDownLatch(1);
    all.thenRun(done::countDown);
    do {
      for (int i = 0; i < entities; i++) {
        if (!answers.get(i).isDone()) sharding.entityRefFor(COUNTERS, "e" + i).<Total>ask(to -> new Count(0, to), TIMEOUT).thenAccept(answers.get(i)::complete);
      }
    } while (!done.await(ASK_EVERY_MILLIS, TimeUnit.MILLISECONDS));
    for (int i = 0; i < entities; i++) sharding.entityRefFor(COUNTERS, "e" + i).tell(new Note(0, NOTE));
    return "{\"started\": " + answers.stream().filter(answer -> answer.join().n() == 0).count() + "}";
  }

  /** Lets an actor tell the counter, and checks that everything has arrived. */
  IntConsumer tells(ActorRef<Command> counter, IntFunction<Command> message) {
    var told = new AtomicLong();
    ActorRef<Count> sender = spawn(Behaviors.receiveMessage(order -> {
      for (int i = 0; i < order.n(); i++) counter.tell(message.apply(i));
      counter.tell(order);
      return Behaviors.same();
    }));
    return n -> {
      CompletionStage<Total> total = AskPattern.ask(sender, to -> new Count(n, to), TIMEOUT, system.scheduler());
      if (total.toCompletableFuture().join().n() != told.addAndGet(n) + n) throw new IllegalStateException("messages were lost");
    };
  }

  void pingPong(int n) {
    var last = new CompletableFuture<Long>();
    ActorRef<Ball> pong = spawn(Behaviors.receiveMessage(ball -> {
      ball.from().tell(ball);
      return Behaviors.same();
    }));
    spawn(Behaviors.<Ball>receive((ctx, ball) -> {
      if (ball.trips() < n) pong.tell(new Ball(ball.trips() + 1, ctx.getSelf()));
      else last.complete(ball.trips());
      return Behaviors.same();
    })).tell(new Ball(0, null));
    if (last.join() != n) throw new IllegalStateException("wrong result of ping-pong");
  }

  /** Lets an actor start n children, and returns the seconds until each has handled a message. It then stops them all. */
  double spawns(int n) throws InterruptedException {
    var greeting = new Greeting(new CountDownLatch(n));
    var stopped = new CountDownLatch(1);
    long begun = System.nanoTime();
    ActorRef<String> parent = spawn(Behaviors.setup(ctx -> {
      for (int i = 0; i < n; i++) ctx.spawnAnonymous(new Counter()).tell(greeting);
      return Behaviors.receiveMessage(stop -> Behaviors.stopped(stopped::countDown));
    }));
    greeting.greeted().await();
    double seconds = (System.nanoTime() - begun) / 1e9;
    parent.tell("stop");
    stopped.await();
    return seconds;
  }

  /** Makes n calls. Each caller is a chain of futures that continues in the dispatcher, so no thread blocks. */
  void calls(int n, int callers, CheckedCall call) {
    var done = new CompletableFuture<Void>();
    var running = new AtomicInteger(callers);
    class Caller {
      void next(int i) {
        if (i >= n) {
          if (running.decrementAndGet() == 0) done.complete(null);
          return;
        }
        call.ask().apply(i).whenCompleteAsync((total, failure) -> {
          if (failure != null) done.completeExceptionally(failure);
          else if (!call.isRight(i, total)) done.completeExceptionally(new IllegalStateException("wrong result: " + total));
          else next(i + callers);
        }, system.executionContext());
      }
    }
    for (int first = 0; first < callers; first++) new Caller().next(first);
    done.join();
  }

  /** Begins n calls at a fixed rate, and returns percentiles of the time from when a call was due until its answer. */
  static String openLoop(int n, int rate, CheckedCall call) {
    var latencies = new long[n];
    var answers = new CompletableFuture<?>[n];
    long begun = System.nanoTime();
    for (int next = 0; next < n; next++) {
      int i = next;
      long due = begun + i * 1_000_000_000L / rate;
      while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
      answers[i] = call.ask().apply(i).thenAccept(total -> {
        latencies[i] = System.nanoTime() - due;
        if (!call.isRight(i, total)) throw new IllegalStateException("wrong result: " + total);
      }).toCompletableFuture();
    }
    for (var answer : answers) answer.join();
    Arrays.sort(latencies);
    IntFunction<Double> at = perMille -> latencies[(int) (((long) n * perMille + 999) / 1000 - 1)] / 1e9;
    return "{\"p50\": %s, \"p99\": %s, \"p99.9\": %s}".formatted(at.apply(500), at.apply(990), at.apply(999));
  }

  /** Runs a workload once, and returns its figures as JSON. */
  interface Sampler {
    String sample(String id, int operations, int rate) throws Exception;
  }

  /** Answers each line of the standard input with a sample, until the input is closed. */
  static void serveSamples(Sampler sampler) throws Exception {
    System.out.println("ready");
    var orders = new BufferedReader(new InputStreamReader(System.in));
    for (String order = orders.readLine(); order != null; order = orders.readLine()) {
      String[] words = order.split(" ");
      System.out.println(sampler.sample(words[0], Integer.parseInt(words[1]), Integer.parseInt(words[2])));
    }
  }

  static void run(String role, String group, String where) throws Exception {
    if (group.startsWith("savina/")) {
      var suite = new Savina();
      serveSamples((id, n, rate) -> {
        Savina.Sample sample = suite.run(id, n);
        return "{\"\": %s, \"retries\": %s}".formatted(sample.seconds(), sample.retries());
      });
      return;
    }
    var workloads = new Workloads(group, role.equals("host"), where);
    if (role.equals("host")) {
      System.out.println(workloads.serve(where));
      System.in.readAllBytes();
      return;
    }
    var operations = workloads.operations(where);
    serveSamples((id, n, rate) -> {
      if (id.equals("G")) return workloads.rollCall(n);
      if (id.equals("L6")) return "{\"\": " + workloads.spawns(n) / n + "}";
      if (rate > 0) return openLoop(n, rate, workloads.checkedCall(id));
      long begun = System.nanoTime();
      operations.accept(id, n);
      return "{\"\": " + (System.nanoTime() - begun) / 1e9 / n + "}";
    });
  }

  public static void main(String[] args) {
    try {
      run(args[0], args[1], args[2]);
      Runtime.getRuntime().halt(0);
    } catch (Exception e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }
}
