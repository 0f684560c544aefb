package spanproof.extension;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static net.bytebuddy.matcher.ElementMatchers.isAnnotatedWith;
import static net.bytebuddy.matcher.ElementMatchers.isEnum;
import static net.bytebuddy.matcher.ElementMatchers.isPrivate;
import static net.bytebuddy.matcher.ElementMatchers.isRecord;
import static net.bytebuddy.matcher.ElementMatchers.isSynthetic;
import static net.bytebuddy.matcher.ElementMatchers.nameContains;
import static net.bytebuddy.matcher.ElementMatchers.nameMatches;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.not;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.ContextKey;
import io.opentelemetry.context.Scope;
import java.lang.reflect.Method;
import java.util.regex.Pattern;
import net.bytebuddy.description.type.TypeDescription;
import net.bytebuddy.matcher.ElementMatcher;
import spanproof.starter.Hooks;

/**
 * Names the running test, and gives a span to each method of the application that it calls.
 *
 * <p>Without that span, each query would be a trace of its own. One span for the whole test would
 * make the test's loops look like the application's. Only a JVM that runs tests gets these hooks.
 */
final class Tests {
  static final String TRANSACTIONS =
      "org.springframework.transaction.interceptor.TransactionAspectSupport";

  private static final String SUBJECT = "tests in Java";
  private static final boolean RUNS_TESTS =
      Pattern.compile("surefirebooter|surefire\\.booter|GradleWorkerMain|org\\.(?:junit|testng)\\.")
          .matcher(System.getProperty("sun.java.command", ""))
          .find();
  private static final String ANNOTATION = "org\\.(?:junit|testng)\\..*Test(?:Template)?";
  private static final String DATA = "\\w+\\.persistence\\.(?:Entity|Embeddable|MappedSuperclass)";
  private static final ContextKey<Call> CALL = ContextKey.named("spanproof call of a test");

  private static final ThreadLocal<String> OWN_TEST = new ThreadLocal<>();
  private static volatile String lastTest; // for the threads of a server that the test calls

  /** Most make no query. Their span is never ended, and so never exported. */
  private static final class Call {
    final Span span;
    final Scope scope;
    private long end;
    private boolean hasChild;

    Call(String name) {
      span = Recorder.buildSpan(name, Context.current()).startSpan();
      scope = Context.current().with(span).with(CALL, this).makeCurrent();
    }

    /** A task that it has started may make the first query after its end. */
    synchronized void noteChild() {
      hasChild = true;
      if (end > 0) {
        span.end(end, NANOSECONDS);
      }
    }

    synchronized void finish() {
      scope.close();
      if (hasChild) {
        span.end();
      } else {
        end = Recorder.readClock(span);
      }
    }
  }

  private Tests() {}

  static void addHooks(Instrumenter instrumenter) {
    if (!RUNS_TESTS) {
      return;
    }
    ElementMatcher.Junction<TypeDescription> ofTest = nameMatches(ANNOTATION);
    instrumenter.hook(
        SUBJECT,
        type -> hasSource(type.getName(), true),
        isAnnotatedWith(ofTest.or(isAnnotatedWith(ofTest))),
        new Running());
    ElementMatcher.Junction<TypeDescription> generated = nameContains("$$");
    ElementMatcher<TypeDescription> passive =
        generated
            .or(nameContains("$Mockito"))
            .or(nameContains("$Hibernate"))
            .or(isEnum())
            .or(isRecord())
            .or(isAnnotatedWith(nameMatches(DATA)));
    instrumenter.hook(
        SUBJECT,
        type -> hasSource(type.getName(), false) && !passive.matches(type),
        not(isPrivate().or(isSynthetic())),
        new Calling());
    // A bean's proxy begins its transaction before the method, and writes only after it.
    instrumenter.hook(
        SUBJECT, named(TRANSACTIONS), named("invokeWithinTransaction"), new Calling());
  }

  private static boolean hasSource(String className, boolean ofTest) {
    Sources.Source source = Sources.find(className);
    return source != null && source.isTest == ofTest;
  }

  /** For the first span of a request or a job in this process. */
  static void describe(Span span, SpanKind kind) {
    String test = OWN_TEST.get() != null ? OWN_TEST.get() : lastTest;
    if (test != null) {
      span.setAttribute("test.case.name", test);
    } else if (RUNS_TESTS && kind != SpanKind.SERVER && kind != SpanKind.CONSUMER) {
      span.setAttribute(Starts.START_UP, true); // a fixture
    }
  }

  static void noteChild(Context parent) {
    Call call = parent.get(CALL);
    if (call != null) {
      call.noteChild();
    }
  }

  /** The name is that of `mvn -Dtest=…`. The class may have inherited the method. */
  private static final class Running implements Hooks.Hook {
    @Override
    public Object enter(Object test, Object argument, String method) {
      if (test == null || OWN_TEST.get() != null) {
        return null;
      }
      String name = test.getClass().getName() + "#" + method.substring(method.lastIndexOf('.') + 1);
      OWN_TEST.set(lastTest = name);
      return name;
    }

    @Override
    public void exit(Object name, Object outcome) {
      OWN_TEST.remove();
      lastTest = name == lastTest ? null : lastTest;
    }
  }

  private static final class Calling implements Hooks.Hook {
    @Override
    public Object enter(Object self, Object argument, String method) {
      if (OWN_TEST.get() == null || Span.current().getSpanContext().isValid()) {
        return null;
      }
      String name = method;
      if (method.startsWith(TRANSACTIONS)) {
        Class<?> bean = ((Method) argument).getDeclaringClass();
        if (!hasSource(bean.getName(), false)) {
          return null;
        }
        name = bean.getName() + "." + ((Method) argument).getName();
      }
      return new Call(name.substring(name.lastIndexOf('.', name.lastIndexOf('.') - 1) + 1));
    }

    @Override
    public void exit(Object call, Object outcome) {
      ((Call) call).finish();
    }
  }
}
