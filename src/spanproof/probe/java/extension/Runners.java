package spanproof.extension;

import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.takesArguments;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SpanProcessor;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import spanproof.starter.Hooks;

/**
 * Gives a span to each `CommandLineRunner` and `ApplicationRunner`, so that it counts as a script.
 *
 * <p>In a web application, a runner that returns has only prepared the server. Source: Spring Boot
 * 2.7 to 4, `SpringApplication.callRunner`.
 */
final class Runners implements Hooks.Hook {
  private static final Set<Call> running = ConcurrentHashMap.newKeySet();

  private static final class Running {
    final Call call;
    final boolean isOfServer;

    Running(Call call, boolean isOfServer) {
      this.call = call;
      this.isOfServer = isOfServer;
    }
  }

  private Runners() {}

  static void addHooks(Instrumenter instrumenter) {
    instrumenter.hook(
        "Spring Boot's runners",
        named(Starts.APPLICATION),
        named("callRunner").and(takesArguments(2)),
        new Runners());
  }

  @Override
  public Object enter(Object application, Object runner, String method) throws Exception {
    if (Span.current().getSpanContext().isValid()) {
      return null;
    }
    Object type = application.getClass().getMethod("getWebApplicationType").invoke(application);
    Call call = new Call(nameClass(runner) + ".run");
    call.span.setAttribute(Starts.START_UP, false);
    running.add(call);
    return new Running(call, !String.valueOf(type).equals("NONE") || Tests.RUNS_TESTS);
  }

  @Override
  public void exit(Object entered, Object outcome) {
    Running one = (Running) entered;
    running.remove(one.call);
    one.call.span.setAttribute(Starts.START_UP, one.isOfServer);
    one.call.finish();
  }

  /** A lambda or a proxy has the name of the class that it comes from. */
  private static String nameClass(Object runner) {
    String name = runner.getClass().getName().split("\\$\\$")[0];
    return name.substring(name.lastIndexOf('.') + 1);
  }

  /** Ends the span of a runner that calls `System.exit`. It must stop before the exporter does. */
  static final class Ending implements SpanProcessor {
    @Override
    public CompletableResultCode shutdown() {
      running.forEach(Call::endSpan);
      return CompletableResultCode.ofSuccess();
    }

    @Override
    public void onStart(Context parent, ReadWriteSpan span) {}

    @Override
    public boolean isStartRequired() {
      return false;
    }

    @Override
    public void onEnd(ReadableSpan span) {}

    @Override
    public boolean isEndRequired() {
      return false;
    }
  }
}
