package spanproof.extension;

import io.opentelemetry.api.trace.Span;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Records the time that a busy machine takes from a span, and from the pause before it.
 *
 * <p>probe/scheduler.py has the method and its sources, and calls/delays.py reads the results. Only
 * Linux has the counts, and a virtual thread has none of its own. Outside a call no sleep is in
 * doubt, since the work of the JVM's compilers would always explain it.
 */
final class Delays {
  private static final long MS = 1_000_000;
  private static final long PERIOD = 10 * MS; // a shorter time is not measured
  private static final long AGE_MAX = 50 * MS; // of a reading, while only short spans follow it
  private static final long IDLE_MAX = 100 * MS;
  private static final long SLICE = 3 * MS; // about as long as a thread runs when its turn comes
  private static final long LONG_WAIT = 50 * MS; // a shorter one may be chance
  private static final double BUSY = 2; // the slowdown from which the time asleep is in doubt
  private static final int OPEN_MAX = 64; // a span that ends on another thread is never taken off
  private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();
  private static final ThreadLocal<Delays> OF_THREAD = ThreadLocal.withInitial(Delays::new);

  /** The counts of a thread at one time. */
  private static final class Reading {
    final long running;
    final long waiting;

    Reading(Reading last) {
      String[] counts = readFields("/proc/thread-self/schedstat");
      running = counts.length > 1 ? Long.parseLong(counts[0]) : last == null ? 0 : last.running;
      waiting = counts.length > 1 ? Long.parseLong(counts[1]) : last == null ? 0 : last.waiting;
    }
  }

  /** A span's start or end, with a recent reading. */
  private static final class Event {
    final Span span;
    final long time = System.nanoTime();
    final long readAt;
    final Reading reading;

    Event(Span span, Event last, boolean wasIdle) {
      // A reading does not age while its thread briefly waits for the next request.
      long idle = wasIdle && last != null && time - last.time < IDLE_MAX ? time - last.time : 0;
      boolean isFresh =
          last != null && time - idle - last.time < PERIOD && time - idle - last.readAt < AGE_MAX;
      this.span = span;
      this.readAt = isFresh ? last.readAt + idle : time;
      this.reading = isFresh ? last.reading : new Reading(last == null ? null : last.reading);
    }
  }

  private final boolean isVirtual = Thread.currentThread().getClass().getName().contains("Virtual");
  private final Deque<Event> starts = new ArrayDeque<>(); // of its open spans, the latest first
  private Event last;

  private Delays() {}

  static void noteStart(Span span, boolean isRoot) {
    Delays own = OF_THREAD.get();
    if (own.isVirtual) {
      return;
    }
    Event before = own.last;
    own.starts.addFirst(own.last = new Event(span, before, isRoot));
    if (own.starts.size() > OPEN_MAX) {
      own.starts.removeLast();
    }
    if (before != null && !isRoot) {
      describe(span, before, own.last, "_before_ms", false);
    }
  }

  static void noteEnd(Span span, boolean isCall) {
    Delays own = OF_THREAD.get();
    for (Event start : own.starts) {
      if (start.span == span) {
        own.starts.remove(start);
        describe(span, start, own.last = new Event(null, own.last, false), "_ms", isCall);
        return;
      }
    }
  }

  private static void describe(Span span, Event first, Event last, String suffix, boolean isCall) {
    long elapsed = last.time - first.time;
    if (elapsed < PERIOD || last.reading.running == 0) {
      return;
    }
    long outside = (first.time - first.readAt) + (last.time - last.readAt);
    long running = Math.max(last.reading.running - first.reading.running - outside, 0);
    long waiting =
        Math.min(Math.max(last.reading.waiting - first.reading.waiting - outside, 0), elapsed);
    long asleep = Math.max(elapsed - running - waiting, 0);
    double own = waiting < LONG_WAIT ? 1 : 1 + (double) waiting / Math.max(running, SLICE);
    double slowdown = isCall ? Math.max(own, readLoad()) : 1;
    long unclear = slowdown < BUSY ? 0 : asleep - (long) (asleep / slowdown);
    if (waiting + unclear >= Math.max(PERIOD / 2, elapsed / 10)) {
      span.setAttribute("spanproof.busy.lost" + suffix, waiting / MS);
      span.setAttribute("spanproof.busy.unclear" + suffix, unclear / MS);
    }
  }

  /** Returns the number of other threads for each processor that run or wait to. */
  private static double readLoad() {
    String[] fields = readFields("/proc/loadavg");
    return fields.length > 3 ? (Integer.parseInt(fields[3].split("/")[0]) - 1.0) / PROCESSORS : 0;
  }

  private static String[] readFields(String path) {
    try (InputStream file = new FileInputStream(path)) {
      return new String(file.readNBytes(128), StandardCharsets.US_ASCII).trim().split(" ");
    } catch (IOException absent) {
      return new String[0];
    }
  }
}
