package spanproof.starter;

import java.io.BufferedReader;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.lang.instrument.Instrumentation;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.Locale;
import java.util.Properties;
import java.util.jar.JarFile;
import java.util.regex.Pattern;

/**
 * Decides what each JVM under `spanproof dev` gets: nothing, the extension, or the agent too.
 *
 * <p>JAVA_TOOL_OPTIONS reaches every JVM of a build, and only the JVM itself knows its main class,
 * its other agents and its libraries. This runs before those agents, and on Java 8 too, since a JVM
 * ends if it cannot load one. serve/dev/java/launching.py sets the variables.
 *
 * <p>Sources: the package `java.lang.instrument`; opentelemetry-java-instrumentation,
 * `OpenTelemetryAgent`, `EarlyInitAgentConfig` and `ExtensionClassLoader`.
 */
public final class Starter {
  private static final String AGENT = "io.opentelemetry.javaagent.OpenTelemetryAgent";
  private static final String EXTENSIONS = "otel.javaagent.extensions";

  /** The JVMs that only serve a build, by the start of their command. */
  private static final Pattern TOOL =
      Pattern.compile(
          String.join(
              "|",
              "org\\.codehaus\\.plexus\\.classworlds\\.", // Maven
              "org\\.apache\\.maven\\.(?!surefire)",
              "org\\.mvndaemon\\.",
              ".*\\bJvmConfigParser\\b", // of Maven 4
              "org\\.gradle\\.",
              "\\S*GradleWorkerMain (?!'?Gradle Test Executor)", // compilers and linters
              "\\S*(?:MavenWrapperDownloader|JavaProbe)\\b",
              "(?:(?!\\.jar ).)*\\bgradle-(?:wrapper|launcher|gradle-cli)[^/\\\\]*\\.jar",
              "org\\.jetbrains\\.kotlin\\.",
              "(?:com\\.sun\\.tools|sun)\\.",
              "jdk\\.(?!compiler/com\\.sun\\.tools\\.javac\\.launcher)", // but for `java Main.java`
              "net\\.bytebuddy\\.agent\\.")); // by which Mockito attaches itself

  private static final Pattern REFERENCE =
      Pattern.compile("(?m)^[^#\n]*\\$\\{(?:env:)?OTEL_EXPORTER_OTLP_ENDPOINT\\b");

  /** Spring Boot's own tracing, and OpenTelemetry's starter. */
  private static final String[] TRACERS = {
    "io/micrometer/tracing/otel/bridge/OtelTracer.class",
    "io/micrometer/tracing/brave/bridge/BraveTracer.class",
    "io/opentelemetry/instrumentation/spring/autoconfigure/OpenTelemetryAutoConfiguration.class",
  };

  private Starter() {}

  public static void premain(String arguments, Instrumentation instrumentation) {
    String command = System.getProperty("sun.java.command", "");
    String start = command.substring(0, Math.min(command.length(), 500)); // a pattern recurses
    // Without the variable, a script has passed on only JAVA_TOOL_OPTIONS.
    boolean isUnderDev = System.getenv("SPANPROOF_JAVA_COMPILER") != null;
    if (!isUnderDev || command.isEmpty() || TOOL.matcher(start).lookingAt()) {
      return;
    }
    // Maven 4.0.0-rc-6 and rc-7 take a JVM's notice for options (apache/maven, issue 13405).
    if (command.startsWith("Picked up ")) {
      Notices.reportObstacle(
          "this release of Maven 4 cannot read .mvn/jvm.config while JAVA_TOOL_OPTIONS is set",
          "move that file's options to MAVEN_OPTS and delete it, or use Maven 3");
      return;
    }
    try {
      start(instrumentation);
    } catch (Exception | LinkageError error) {
      Notices.reportUnseen("a JVM is not traced, since its agent could not start: " + error);
    }
  }

  private static void start(Instrumentation instrumentation) throws Exception {
    Hooks.instrumentation = instrumentation;
    String own = findOwnAgent();
    String pinned = System.getenv("SPANPROOF_JAVA_AGENT");
    if (readSetting("otel.javaagent.enabled").equalsIgnoreCase("false")) {
      Notices.remark("a JVM is not traced, since otel.javaagent.enabled is false");
    } else if (own != null) {
      checkConfigurationFile();
      addExtension(own);
      Notices.reportStart();
    } else if (tracesItself()) {
      Notices.remark("the application has tracing of its own, so it gets no agent and no lines");
    } else if (pinned != null) {
      checkConfigurationFile();
      addExtension(pinned);
      instrumentation.appendToSystemClassLoaderSearch(new JarFile(pinned, false));
      ClassLoader.getSystemClassLoader()
          .loadClass(AGENT)
          .getMethod("premain", String.class, Instrumentation.class)
          .invoke(null, "otel.javaagent.logging=" + chooseLogging(), instrumentation);
      Notices.reportStart();
    } else {
      Notices.remark("a JVM has no agent and is not traced; to give it one, add --install");
    }
  }

  /** A script or a build may name one. serve/sdk_files.py does the same for the command. */
  private static void checkConfigurationFile() throws IOException {
    for (String name : new String[] {"otel.config.file", "otel.experimental.config.file"}) {
      File file = new File(readProperty(name));
      if (!file.isFile()) {
        continue;
      }
      String text = new String(Files.readAllBytes(file.toPath()), StandardCharsets.UTF_8);
      if (REFERENCE.matcher(text).find()) {
        Notices.reportAgentAlone("the extension does not work with OTEL_CONFIG_FILE");
      } else {
        Notices.reportObstacle(
            "the agent's file (OTEL_CONFIG_FILE or " + name + ") does not send spans here",
            "remove that setting from what starts the JVM");
      }
    }
  }

  /** The agent would print its version among the application's output. */
  private static String chooseLogging() throws IOException {
    String wanted = readSetting("otel.javaagent.logging");
    String usual = Boolean.parseBoolean(readSetting("otel.javaagent.debug")) ? "simple" : "none";
    return wanted.isEmpty() ? usual : wanted;
  }

  /** Returns the path of OpenTelemetry's agent, or of a distribution of it, or null. */
  private static String findOwnAgent() {
    for (String option : ManagementFactory.getRuntimeMXBean().getInputArguments()) {
      if (option.startsWith("-javaagent:")) {
        String path = option.substring("-javaagent:".length()).split("=", 2)[0];
        try (JarFile jar = new JarFile(path, false)) {
          if (jar.getEntry(AGENT.replace('.', '/') + ".class") != null) {
            return path;
          }
        } catch (IOException unreadable) {
          // The JVM reports that itself.
        }
      }
    }
    return null;
  }

  private static boolean tracesItself() {
    for (String tracer : TRACERS) {
      if (ClassLoader.getSystemResource(tracer) != null) {
        return true;
      }
    }
    return false;
  }

  private static void addExtension(String agent) throws IOException {
    if (readSetting("otel.instrumentation.spanproof.enabled").equalsIgnoreCase("false")) {
      return;
    }
    if (System.getProperty("java.specification.version").matches("1\\..*|9|10")) {
      Notices.reportAgentAlone("the extension needs Java 11 or later");
      return;
    }
    boolean isPinned = agent.equals(System.getenv("SPANPROOF_JAVA_AGENT"));
    String extension = isPinned ? System.getenv("SPANPROOF_JAVA_EXTENSION") : compileFor(agent);
    if (extension != null) {
      String others = readSetting(EXTENSIONS);
      System.setProperty(EXTENSIONS, others.isEmpty() ? extension : others + "," + extension);
    }
  }

  /** Returns the extension for this agent, or null. A build may have fetched the agent just now. */
  private static String compileFor(String agent) throws IOException {
    String[] command = (System.getenv("SPANPROOF_JAVA_COMPILER") + "\n" + agent).split("\n");
    Process compiler = new ProcessBuilder(command).redirectErrorStream(true).start();
    try (InputStream output = compiler.getInputStream()) {
      String answer =
          new BufferedReader(new InputStreamReader(output, StandardCharsets.UTF_8)).readLine();
      if (answer != null && new File(answer).isFile()) {
        return answer;
      }
      Notices.reportAgentAlone(answer == null ? "the extension was not compiled" : answer);
      return null;
    }
  }

  /** Returns it as the agent would find it, or "". */
  private static String readSetting(String name) throws IOException {
    String value = readProperty(name);
    File file = new File(readProperty("otel.javaagent.configuration-file"));
    if (!value.isEmpty() || !file.isFile()) {
      return value;
    }
    Properties settings = new Properties();
    try (InputStream stream = new FileInputStream(file)) {
      settings.load(new InputStreamReader(stream, StandardCharsets.UTF_8));
    }
    return settings.getProperty(name, "");
  }

  private static String readProperty(String name) {
    String variable = System.getenv(name.toUpperCase(Locale.ROOT).replaceAll("[.-]", "_"));
    return System.getProperty(name, variable == null ? "" : variable);
  }
}
