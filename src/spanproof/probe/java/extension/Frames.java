package spanproof.extension;

import static io.opentelemetry.api.common.AttributeKey.booleanKey;
import static io.opentelemetry.api.common.AttributeKey.longKey;
import static io.opentelemetry.api.common.AttributeKey.stringKey;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.sdk.trace.ReadableSpan;
import java.lang.StackWalker.StackFrame;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.stream.Stream;
import spanproof.extension.Origin.Role;

/**
 * What the stack shows of a call: the application's lines, its loop, and the libraries in between.
 *
 * <p>The class of a frame is cheap, but its method and line are not. So only the application's
 * frames are asked for those, and the walk ends at the dispatcher.
 */
final class Frames {
  private static final int LINES_MAX = 8;
  private static final StackWalker WALKER =
      StackWalker.getInstance(EnumSet.of(StackWalker.Option.RETAIN_CLASS_REFERENCE), 64);

  private static final AttributeKey<String> FILE = stringKey("code.file.path");
  private static final AttributeKey<Long> LINE = longKey("code.line.number");
  private static final AttributeKey<String> FUNCTION = stringKey("code.function.name");
  private static final AttributeKey<String> CALLERS = stringKey("spanproof.code.callers");
  static final AttributeKey<Boolean> IS_TEST = booleanKey("spanproof.code.is_test");
  private static final AttributeKey<String> READER = stringKey("spanproof.orm.read_by");
  private static final AttributeKey<String> SELECTED_AT = stringKey("spanproof.orm.selected_at");
  private static final AttributeKey<String> MAPPER = stringKey("spanproof.orm.name");
  private static final AttributeKey<String> LOOP = stringKey("spanproof.loop.line");
  private static final AttributeKey<String> LOOP_CALLER = stringKey("spanproof.loop.caller");

  private static final class Line {
    final Origin origin;
    final int number;
    final String type;
    final String method;

    Line(Origin origin, StackFrame frame) {
      this.origin = origin;
      this.number = frame.getLineNumber();
      this.type = frame.getClassName();
      this.method = frame.getMethodName();
    }

    boolean isLambda() {
      return method.startsWith("lambda$");
    }

    String writePlace() {
      return origin.source.path + ":" + number;
    }

    /** A lambda is named by its method, since its own number changes with each edit. */
    String writeFunction() {
      int end = method.lastIndexOf('$');
      int start = "lambda$".length();
      return type + "." + (isLambda() && end > start ? method.substring(start, end) : method);
    }
  }

  private final List<Line> lines = new ArrayList<>(); // innermost first
  private String mapper;
  private String renderer;
  private String loop;
  private int loopDepth; // the index of the line that is in the loop
  private boolean hasLoopOfTest;
  private boolean isOfTest;
  // These are written once, since many calls share a stack. Without a line, they are null.
  private String place;
  private String function;
  private String callers;
  private String loopCaller;

  private Frames() {}

  static Frames read() {
    return WALKER.walk(new Frames()::walk);
  }

  private Frames walk(Stream<StackFrame> stack) {
    Role called = Role.OTHER;
    boolean isRepeated = false; // a stream or `forEach` calls the frames so far
    for (Iterator<StackFrame> frames = stack.iterator(); frames.hasNext(); ) {
      StackFrame frame = frames.next();
      Origin origin = Origin.of(frame);
      if (origin.role == Role.DISPATCHER || lines.size() == LINES_MAX) {
        break;
      } else if (origin.role == Role.OWN && called != Role.PROCEEDING) {
        add(new Line(origin, frame), isRepeated);
        isRepeated = false;
      } else if (origin.role == Role.MAPPER && mapper == null && lines.isEmpty()) {
        mapper = origin.library;
      } else if (origin.role == Role.RENDERER) {
        renderer = origin.library; // the outermost: a template may use Jackson
      } else if (!isRepeated && loop == null && !lines.isEmpty()) {
        isRepeated = origin.role == Role.STREAM || isForEach(origin, frame);
      }
      called = origin.role;
    }
    if (!lines.isEmpty()) {
      writeTexts();
    }
    return this;
  }

  private void writeTexts() {
    place = lines.get(0).writePlace();
    function = lines.get(0).writeFunction();
    StringJoiner outer = new StringJoiner("\n");
    for (Line line : lines.subList(1, lines.size())) {
      callers = outer.add(line.writePlace() + " " + line.writeFunction()).toString();
    }
    if (loopDepth > 0) {
      loopCaller = loopDepth > 1 ? lines.get(1).writePlace() : loop;
    }
  }

  private static boolean isForEach(Origin origin, StackFrame frame) {
    return origin.role == Role.COLLECTION && frame.getMethodName().startsWith("forEach");
  }

  private void add(Line line, boolean startsStream) {
    if (line.number <= 0 || line.origin.loops.isBridge(line.method, line.number)) {
      return; // a method that the compiler or an agent has added
    }
    int head = line.origin.loops.find(line.method, line.number);
    if (line.origin.source.isTest) {
      isOfTest |= lines.isEmpty();
      hasLoopOfTest |= loop == null && (head > 0 || startsStream);
    } else if (hasLoopOfTest) {
      isOfTest = true; // the application calls the test back, which then repeats this call
    } else if (loop == null) {
      Line called = startsStream ? lines.get(lines.size() - 1) : null;
      if (called != null && called.isLambda()) {
        noteLoop(called.writePlace(), lines.size() - 1);
      } else if (called != null) {
        noteLoop(line.writePlace(), lines.size());
      } else if (head > 0) {
        noteLoop(line.origin.source.path + ":" + head, lines.size());
      }
    }
    lines.add(line);
  }

  private void noteLoop(String place, int depth) {
    loop = place;
    loopDepth = depth;
  }

  /**
   * `selection` is null, or has the frames of the query that selected the owners of a relation.
   *
   * <p>If JSON or a page is written from those, the application has no line here but a getter. The
   * call then gets the lines of that query.
   */
  void describe(Span span, Frames selection) {
    span.setAttribute(MAPPER, mapper);
    boolean isSelected = selection != null && selection.place != null;
    if (isSelected) {
      span.setAttribute(SELECTED_AT, selection.place);
    }
    if (isSelected && (renderer != null || place == null)) {
      span.setAttribute(READER, renderer == null ? "a library" : renderer);
      selection.describeLines(span);
    } else if (place != null) {
      describeLines(span);
      span.setAttribute(LOOP, loop).setAttribute(LOOP_CALLER, loopCaller);
    }
  }

  boolean hasLinesOf(Frames other) {
    return Objects.equals(place, other.place)
        && Objects.equals(callers, other.callers)
        && Objects.equals(renderer, other.renderer);
  }

  /** For what has no line of its own, since a bean's proxy does it before the method runs. */
  static void copyLine(ReadableSpan query, Span other) {
    other.setAttribute(FILE, query.getAttribute(FILE)).setAttribute(LINE, query.getAttribute(LINE));
  }

  private void describeLines(Span span) {
    Line own = lines.get(0);
    span.setAttribute(FILE, own.origin.source.path).setAttribute(LINE, own.number);
    span.setAttribute(FUNCTION, function).setAttribute(CALLERS, callers);
    if (isOfTest) {
      span.setAttribute(IS_TEST, true);
    }
  }
}
