package spanproof.extension;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static net.bytebuddy.matcher.ElementMatchers.named;

import io.opentelemetry.api.trace.Span;
import java.io.IOException;
import java.lang.reflect.Method;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import spanproof.starter.Hooks;

/**
 * Gives a request a keyed hash of its body, by which `dev` knows that it was sent again.
 *
 * <p>probe/bodies.py explains the values and the key. Source: Tomcat 10.1 and 11, `CoyoteAdapter`
 * and `org.apache.coyote.Request`, through whose `doRead` every byte of a body passes.
 */
final class Bodies {
  private static final String HASH = "spanproof.request.body_hash";
  private static final int BYTES_MAX = 1 << 20;
  private static final Pattern TOKEN =
      Pattern.compile(
          "(?i)((?:[cx]srf|authenticity_token)[\\w-]{0,40}(?:=|\": ?\"|\"\r\n\r\n))[^&\"\r]*");
  private static final Pattern BOUNDARY = Pattern.compile("--[^\r\n]{1,70}(?=\r\n)");
  private static final byte[] KEY = readKey();

  /** By request. Tomcat uses that object again for a later one. */
  private static final Notes<Body> bodies = new Notes<>();

  private Bodies() {}

  static void addHooks(Instrumenter instrumenter) {
    instrumenter.hook(
        "Tomcat's requests",
        named("org.apache.catalina.connector.CoyoteAdapter"),
        named("postParseRequest"),
        new Beginning());
    instrumenter.hook(
        "Tomcat's bodies", named("org.apache.coyote.Request"), named("doRead"), new Reading());
  }

  private static byte[] readKey() {
    String folder = System.getenv("SPANPROOF_SPOOL");
    try {
      return folder == null ? null : Files.readAllBytes(Paths.get(folder, "key"));
    } catch (IOException gone) {
      return null; // `dev` has ended
    }
  }

  /** Without what a browser changes each time that it sends the same form. */
  private static String hash(String text) throws NoSuchAlgorithmException {
    Matcher boundary = BOUNDARY.matcher(text);
    String plain = boundary.lookingAt() ? text.replace(boundary.group(), "--") : text;
    MessageDigest digest = MessageDigest.getInstance("SHA-256");
    digest.update(KEY);
    digest.update(TOKEN.matcher(plain).replaceAll("$1").getBytes(ISO_8859_1));
    return String.format("%016x", new BigInteger(digest.digest()).longValue());
  }

  /** What has been read of a body, as Latin-1. Its length is negative if it comes in chunks. */
  private static final class Body {
    final Span span = Span.current();
    final StringBuilder text = new StringBuilder();
    final long length;

    Body(long length) {
      this.length = length;
    }
  }

  private static final class Beginning implements Hooks.Hook {
    @Override
    public Object enter(Object adapter, Object request, String method) throws Exception {
      bodies.remove(request);
      if (KEY == null) {
        return null;
      }
      Class<?> type = request.getClass();
      Body body = new Body((Long) type.getMethod("getContentLengthLong").invoke(request));
      Method getter = type.getMethod("getHeader", String.class);
      Object coding = getter.invoke(request, "transfer-encoding");
      body.span.setAttribute(HASH, body.length > 0 || coding != null ? "unread" : "none");
      bodies.add(request, body);
      return null;
    }
  }

  private static final class Reading implements Hooks.Hook {
    @Override
    public Object enter(Object request, Object handler, String method) {
      return bodies.get(request) == null ? null : new Object[] {request, handler};
    }

    /** The handler's buffer has the bytes whose number is the outcome, which is -1 at the end. */
    @Override
    public void exit(Object entered, Object outcome) throws Exception {
      Object request = ((Object[]) entered)[0];
      Body body = bodies.get(request);
      int count = outcome instanceof Integer ? (Integer) outcome : 0;
      if (body != null && count > 0) {
        body.text.append(ISO_8859_1.decode(findBuffer(((Object[]) entered)[1]).duplicate()));
        body.span.setAttribute(HASH, "");
      }
      if (body == null || body.text.length() == 0) {
        return;
      }
      if (body.text.length() > BYTES_MAX) {
        bodies.remove(request);
      } else if (count < 0 || body.text.length() == body.length) {
        body.span.setAttribute(HASH, hash(bodies.remove(request).text.toString()));
      }
    }

    private static ByteBuffer findBuffer(Object handler) throws ReflectiveOperationException {
      Method getter = handler.getClass().getMethod("getByteBuffer");
      getter.setAccessible(true);
      return (ByteBuffer) getter.invoke(handler);
    }
  }
}
