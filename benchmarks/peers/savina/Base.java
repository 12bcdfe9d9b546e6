package savina;

import org.apache.pekko.actor.Actor;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.OneForOneStrategy;
import org.apache.pekko.actor.Props;
import org.apache.pekko.actor.SupervisorStrategy;
import org.apache.pekko.actor.UntypedAbstractActor;
import org.apache.pekko.japi.Creator;
import org.apache.pekko.japi.pf.DeciderBuilder;

/** The base class of the workloads' actors, with the helpers that actors.go has for Troupe. */
abstract class Base extends UntypedAbstractActor {
  private static final SupervisorStrategy ESCALATE =
      new OneForOneStrategy(
          DeciderBuilder.matchAny(failure -> SupervisorStrategy.escalate()).build());

  /** Passes a child's failure up to the root, which fails the sample. */
  @Override
  public SupervisorStrategy supervisorStrategy() {
    return ESCALATE;
  }

  /** Sends a message without a sender. A message that needs a reply has a field for that. */
  static void tell(ActorRef to, Object msg) {
    to.tell(msg, ActorRef.noSender());
  }

  <T extends Actor> ActorRef spawn(Class<T> type, Creator<T> creator) {
    return getContext().actorOf(Props.create(type, creator));
  }

  ActorRef parent() {
    return getContext().getParent();
  }

  /** Sends a result without retries to this actor's parent. */
  void report(long value) {
    tell(parent(), new Result(value, 0));
  }

  void stop() {
    getContext().stop(self());
  }
}
