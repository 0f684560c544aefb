package spanproof.extension;

import static io.opentelemetry.api.common.AttributeKey.longKey;
import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static io.opentelemetry.javaagent.extension.matcher.AgentElementMatchers.implementsInterface;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static net.bytebuddy.matcher.ElementMatchers.isPublic;
import static net.bytebuddy.matcher.ElementMatchers.nameStartsWith;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.namedOneOf;
import static net.bytebuddy.matcher.ElementMatchers.takesNoArguments;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.common.AttributesBuilder;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import spanproof.starter.Hooks;

/**
 * Gives each statement the number of its connection, and each transaction a BEGIN and an end.
 *
 * <p>JDBC has no BEGIN: a transaction is open from the first statement of a connection that does
 * not commit by itself. Its span is written then, with the time at which the program asked for it.
 * A pool wraps the driver's objects, and the innermost call returns first. So that one counts,
 * whichever pool there is. It only asks a statement for its connection, as the agent does.
 *
 * <p>Source: JDBC 4.3, chapter 10, "Transactions".
 */
final class Transactions {
  static final String OF_HIBERNATE = "org.hibernate.engine.transaction.internal.TransactionImpl";
  private static final AttributeKey<Long> NUMBER = longKey("spanproof.db.connection");
  private static final List<AttributeKey<String>> OF_DATABASE =
      List.of(
          stringKey("db.system"),
          stringKey("db.system.name"),
          stringKey("db.name"),
          stringKey("db.namespace"),
          stringKey("server.address"));
  private static final AttributeKey<Long> PORT = longKey("server.port");
  private static final String SUBJECT = "JDBC";

  /** A moment within a trace. */
  private static final class Moment {
    final Context context = Context.current();
    final long time = System.nanoTime();
  }

  /** One thread uses it at a time. */
  private static final class Connection {
    final long number = numbers.incrementAndGet();
    boolean commitsByItself = true;
    Moment asked; // for a transaction that has no statement yet
    Attributes open; // those of its BEGIN, while that has no end
    long clockOffset; // from `System.nanoTime` to the clock of that transaction's trace
  }

  private static final class Activity {
    ReadWriteSpan query; // that has no connection yet
    Context parent;
    Moment asked; // of Hibernate, which may leave a pool's connection as it is
  }

  private static final AtomicLong numbers = new AtomicLong();
  private static final Notes<Connection> connections = new Notes<>();
  private static final ThreadLocal<Activity> ACTIVITY = ThreadLocal.withInitial(Activity::new);

  private Transactions() {}

  static void addHooks(Instrumenter instrumenter) {
    var ofConnections = implementsInterface(named("java.sql.Connection"));
    var ending = namedOneOf("commit", "rollback", "close").and(takesNoArguments());
    instrumenter.hook(SUBJECT, ofConnections, named("setAutoCommit"), Transactions::noteMode);
    instrumenter.hook(SUBJECT, ofConnections, ending::matches, new Ending());
    instrumenter.hook(
        SUBJECT,
        implementsInterface(named("java.sql.Statement")),
        nameStartsWith("execute").and(isPublic()),
        new Executing());
    instrumenter.hook(
        SUBJECT, named(OF_HIBERNATE), namedOneOf("begin", "commit", "rollback"), new Asking());
  }

  static void noteQuery(Context parent, ReadWriteSpan query) {
    Activity activity = ACTIVITY.get();
    activity.query = query;
    activity.parent = parent;
  }

  /** Returns the span of the statement that this thread has begun to execute, or null. */
  static Span findRunningQuery() {
    return ACTIVITY.get().query;
  }

  private static Connection find(Object connection) {
    Connection known = connections.get(connection);
    return known != null ? known : connections.add(connection, new Connection());
  }

  private static Object noteMode(Object self, Object commitsByItself, String method) {
    Connection connection = find(self);
    connection.commitsByItself = !Boolean.FALSE.equals(commitsByItself);
    connection.asked = connection.commitsByItself ? null : new Moment();
    if (connection.commitsByItself) {
      end(connection, "COMMIT", System.nanoTime(), null); // as the change of mode does
    }
    return null;
  }

  /** A commit first sends the delayed writes, which may be the transaction's first statements. */
  private static final class Asking implements Hooks.Hook {
    @Override
    public Object enter(Object transaction, Object argument, String method) {
      return method;
    }

    @Override
    public void exit(Object method, Object outcome) {
      ACTIVITY.get().asked = ((String) method).endsWith(".begin") ? new Moment() : null;
    }
  }

  private static final class Executing implements Hooks.Hook {
    @Override
    public Object enter(Object statement, Object sql, String method) {
      return statement;
    }

    @Override
    public void exit(Object statement, Object outcome) {
      Activity activity = ACTIVITY.get();
      ReadWriteSpan query = activity.query;
      activity.query = null;
      if (query != null && !query.hasEnded()) {
        try {
          Connection connection = find(((Statement) statement).getConnection());
          query.setAttribute(NUMBER, connection.number);
          begin(connection, query, activity);
        } catch (SQLException closed) {
          // The query has failed, and its span says so.
        }
      }
      activity.parent = null;
    }
  }

  private static void begin(Connection connection, ReadWriteSpan query, Activity activity) {
    // Outside any span, each statement is a trace of its own.
    if (connection.commitsByItself || connection.open != null || !hasSpan(activity.parent)) {
      return;
    }
    AttributesBuilder attributes = Attributes.builder().put(NUMBER, connection.number);
    OF_DATABASE.forEach(key -> attributes.put(key, query.getAttribute(key)));
    connection.open = attributes.put(PORT, query.getAttribute(PORT)).build();
    long start = query.toSpanData().getStartEpochNanos();
    connection.clockOffset = start + query.getLatencyNanos() - System.nanoTime();
    Moment asked = isInTrace(connection.asked, query) ? connection.asked : activity.asked;
    boolean isKnown = isInTrace(asked, query);
    long time = Math.min(isKnown ? asked.time + connection.clockOffset : start, start - 1);
    Span begin = write("BEGIN", connection, isKnown ? asked.context : activity.parent, time);
    Frames.copyLine(query, begin);
    begin.end(time, NANOSECONDS);
    connection.asked = activity.asked = null;
  }

  private static boolean hasSpan(Context context) {
    return Span.fromContext(context).getSpanContext().isValid();
  }

  private static boolean isInTrace(Moment moment, Span span) {
    String trace = span.getSpanContext().getTraceId();
    return moment != null
        && Span.fromContext(moment.context).getSpanContext().getTraceId().equals(trace);
  }

  private static final class Ending implements Hooks.Hook {
    @Override
    public Object enter(Object self, Object argument, String method) {
      Connection connection = connections.get(self);
      if (connection == null) {
        return null;
      }
      connection.asked = null;
      String name = method.endsWith(".commit") ? "COMMIT" : "ROLLBACK";
      return connection.open == null ? null : new Object[] {connection, name, System.nanoTime()};
    }

    @Override
    public void exit(Object entered, Object outcome) {
      Object[] parts = (Object[]) entered;
      end((Connection) parts[0], (String) parts[1], (Long) parts[2], outcome);
    }
  }

  private static void end(Connection connection, String name, long since, Object outcome) {
    if (connection.open != null && hasSpan(Context.current())) {
      Span span = write(name, connection, Context.current(), since + connection.clockOffset);
      if (outcome instanceof Throwable) {
        span.setStatus(StatusCode.ERROR).recordException((Throwable) outcome);
      }
      span.end(System.nanoTime() + connection.clockOffset, NANOSECONDS);
    }
    connection.open = null;
  }

  private static Span write(String name, Connection connection, Context parent, long start) {
    return Recorder.buildSpan(name, parent)
        .setSpanKind(SpanKind.CLIENT)
        .setAllAttributes(connection.open)
        .setAttribute("db.operation.name", name)
        .setStartTimestamp(start, NANOSECONDS)
        .startSpan();
  }
}
