package spanproof.extension;

import static io.opentelemetry.javaagent.extension.matcher.AgentElementMatchers.implementsInterface;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.namedOneOf;

import io.opentelemetry.api.trace.Span;
import java.lang.reflect.Array;
import spanproof.starter.Hooks;

/**
 * Gives the span of a JDBC batch its size, without which it looks like a single statement.
 *
 * <p>The agent does that only with a flag that also renames all attributes of databases.
 */
final class Batches {
  private Batches() {}

  static void addHooks(Instrumenter instrumenter) {
    instrumenter.hook(
        "JDBC",
        implementsInterface(named("java.sql.Statement")),
        namedOneOf("executeBatch", "executeLargeBatch"),
        new Counting());
  }

  /** A batch returns a count for each of its statements. */
  private static final class Counting implements Hooks.Hook {
    @Override
    public Object enter(Object statement, Object argument, String method) {
      return Transactions.findRunningQuery();
    }

    @Override
    public void exit(Object query, Object counts) {
      boolean hasCounts = counts instanceof int[] || counts instanceof long[];
      if (hasCounts && Array.getLength(counts) > 1) {
        ((Span) query).setAttribute("db.operation.batch.size", Array.getLength(counts));
      }
    }
  }
}
