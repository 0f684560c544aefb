package spanproof.extension;

import static net.bytebuddy.implementation.bytecode.assign.Assigner.Typing.DYNAMIC;
import static net.bytebuddy.matcher.ElementMatchers.isAbstract;
import static net.bytebuddy.matcher.ElementMatchers.isBridge;
import static net.bytebuddy.matcher.ElementMatchers.isMethod;
import static net.bytebuddy.matcher.ElementMatchers.not;

import io.opentelemetry.javaagent.extension.ignore.IgnoredTypesBuilder;
import io.opentelemetry.javaagent.extension.ignore.IgnoredTypesConfigurer;
import io.opentelemetry.javaagent.extension.instrumentation.InstrumentationModule;
import io.opentelemetry.javaagent.extension.instrumentation.TypeInstrumentation;
import io.opentelemetry.javaagent.extension.instrumentation.TypeTransformer;
import io.opentelemetry.sdk.autoconfigure.spi.ConfigProperties;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.ArrayList;
import java.util.List;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.description.method.MethodDescription;
import net.bytebuddy.description.type.TypeDescription;
import net.bytebuddy.matcher.ElementMatcher;
import spanproof.starter.Hooks;

/**
 * Has the agent put the hooks around their methods. All share one advice, which only calls `Hooks`.
 *
 * <p>Source: opentelemetry-java-instrumentation, examples/extension.
 */
public final class Instrumenter extends InstrumentationModule implements IgnoredTypesConfigurer {
  private final List<TypeInstrumentation> instrumentations = new ArrayList<>();

  public Instrumenter() {
    super("spanproof");
  }

  /** After the agent's own advice, so that its span is current within a hook. */
  @Override
  public int order() {
    return 1;
  }

  /** The agent leaves most of Spring alone, to start faster. */
  @Override
  public void configure(IgnoredTypesBuilder ignored, ConfigProperties settings) {
    ignored.allowClass(Starts.APPLICATION).allowClass(Tests.TRANSACTIONS);
  }

  @Override
  public synchronized List<TypeInstrumentation> typeInstrumentations() {
    if (instrumentations.isEmpty()) {
      Relations.addHooks(this);
      Transactions.addHooks(this);
      Batches.addHooks(this);
      Pools.addHooks(this);
      Starts.addHooks(this);
      Runners.addHooks(this);
      Tests.addHooks(this);
      Bodies.addHooks(this);
    }
    return instrumentations;
  }

  /** `subject` completes "the hook for …", in case it fails. */
  void hook(
      String subject,
      ElementMatcher<TypeDescription> types,
      ElementMatcher<? super MethodDescription> methods,
      Hooks.Hook hook) {
    int number = Hooks.add(subject, hook);
    instrumentations.add(
        new TypeInstrumentation() {
          @Override
          public ElementMatcher<TypeDescription> typeMatcher() {
            return types;
          }

          @Override
          public void transform(TypeTransformer transformer) {
            transformer.applyAdviceToMethod(
                isMethod().and(not(isAbstract().or(isBridge()))).and(methods),
                mapping -> mapping.bind(HookNumber.class, number),
                Instrumenter.class.getName() + "$Around");
          }
        });
  }

  @Retention(RetentionPolicy.RUNTIME)
  public @interface HookNumber {}

  /** Its code is copied into each method, so no frame of it is on the application's stack. */
  public static final class Around {
    @Advice.OnMethodEnter(suppress = Throwable.class)
    public static Object enter(
        @HookNumber int number,
        @Advice.This(optional = true, typing = DYNAMIC) Object self,
        @Advice.Argument(value = 0, optional = true, typing = DYNAMIC) Object argument,
        @Advice.Origin("#t.#m") String method) {
      return Hooks.enter(number, self, argument, method);
    }

    @Advice.OnMethodExit(onThrowable = Throwable.class, suppress = Throwable.class)
    public static void exit(
        @HookNumber int number,
        @Advice.Enter Object entered,
        @Advice.Return(typing = DYNAMIC) Object result,
        @Advice.Thrown Throwable thrown) {
      if (entered != null) {
        Hooks.exit(number, entered, thrown == null ? result : thrown);
      }
    }
  }
}
