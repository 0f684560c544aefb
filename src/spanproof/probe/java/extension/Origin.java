package spanproof.extension;

import java.lang.StackWalker.StackFrame;
import java.util.Map;

/** What the class of a frame is. Each class is looked up once, since every query asks. */
final class Origin {
  enum Role {
    /** It has a `source`. */
    OWN,
    /** It writes statements; it has a `library`. */
    MAPPER,
    /** It reads objects to write JSON or a page; it has a `library`. */
    RENDERER,
    /** It calls a function for each item of a stream. */
    STREAM,
    /** It does that in its method `forEach`, if it has one. */
    COLLECTION,
    /** An aspect calls it to go on, so that line is in the way of every call. */
    PROCEEDING,
    /** It calls the application, and what lies beyond it is the same in each request. */
    DISPATCHER,
    OTHER,
  }

  /** By the starts of names. */
  private static final Map<String, String> MAPPERS =
      Map.of(
          "org.hibernate.", "hibernate",
          "org.apache.ibatis.", "mybatis",
          "org.springframework.jdbc.core.", "jdbc");

  private static final Map<String, String> RENDERERS =
      Map.of(
          "com.fasterxml.jackson.", "Jackson",
          "tools.jackson.", "Jackson",
          "com.google.gson.", "Gson",
          "org.thymeleaf.", "Thymeleaf",
          "freemarker.", "FreeMarker",
          "org.apache.jasper.", "JSP",
          "com.samskivert.mustache.", "Mustache",
          "io.pebbletemplates.", "Pebble",
          "gg.jte.", "jte");

  private static final Map<String, Role> ROLES =
      Map.of(
          "java.util.stream.", Role.STREAM,
          "java.lang.Iterable", Role.COLLECTION,
          "org.springframework.aop.aspectj.MethodInvocationProceedingJoinPoint", Role.PROCEEDING,
          "org.springframework.web.method.support.InvocableHandlerMethod", Role.DISPATCHER,
          "org.springframework.web.servlet.DispatcherServlet", Role.DISPATCHER,
          "org.apache.catalina.core.ApplicationFilterChain", Role.DISPATCHER,
          "org.springframework.security.web.FilterChainProxy", Role.DISPATCHER,
          "org.junit.platform.", Role.DISPATCHER);

  private static final ClassValue<Origin[]> KNOWN =
      new ClassValue<>() {
        @Override
        protected Origin[] computeValue(Class<?> type) {
          return new Origin[1]; // only a frame knows the name of the file
        }
      };

  final Role role;
  final String library;
  final Sources.Source source;
  final Loops loops;

  private Origin(Role role, String library, Sources.Source source, Loops loops) {
    this.role = role;
    this.library = library;
    this.source = source;
    this.loops = loops;
  }

  static Origin of(StackFrame frame) {
    Origin[] known = KNOWN.get(frame.getDeclaringClass());
    Origin origin = known[0];
    if (origin == null) {
      known[0] = origin = classify(frame);
    }
    return origin;
  }

  private static Origin classify(StackFrame frame) {
    String name = frame.getClassName();
    String file = frame.getFileName();
    Sources.Source source = file == null ? null : Sources.find(frame.getDeclaringClass(), file);
    if (source != null) {
      return new Origin(Role.OWN, null, source, Loops.read(frame.getDeclaringClass()));
    }
    if (lookUp(MAPPERS, name) != null) {
      return new Origin(Role.MAPPER, lookUp(MAPPERS, name), null, null);
    }
    if (lookUp(RENDERERS, name) != null) {
      return new Origin(Role.RENDERER, lookUp(RENDERERS, name), null, null);
    }
    Role role = lookUp(ROLES, name);
    Role otherwise = name.startsWith("java.util.") ? Role.COLLECTION : Role.OTHER;
    return new Origin(role == null ? otherwise : role, null, null, null);
  }

  private static <T> T lookUp(Map<String, T> byStart, String name) {
    for (Map.Entry<String, T> entry : byStart.entrySet()) {
      if (name.startsWith(entry.getKey())) {
        return entry.getValue();
      }
    }
    return null;
  }
}
