package spanproof.extension;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One run of a query of Hibernate, and the lines that read the relations of its rows.
 *
 * <p>Even a known stack is slow to read beside a quick query, and a loop has the same one each
 * time. So once the first loads of a relation agree, only every sixteenth is read, and the others
 * get the same frames. After any that differs, each is read. This can move a few loads to another
 * line that loads the same relation of the same rows, and so has the same fix.
 */
final class Selection {
  private static final int N_FIRST = 2;
  private static final int PERIOD = 16;
  private static final AtomicLong runs = new AtomicLong();

  private static final class Loads {
    int count;
    Frames frames; // of the first
    boolean differ;
  }

  final long run = runs.incrementAndGet();
  final Frames frames;
  private final Map<Object, Loads> byRelation = new HashMap<>();

  Selection(Frames frames) {
    this.frames = frames;
  }

  /** Returns the frames of the lazy load that this thread begins. */
  synchronized Frames readLoad(Object relation) {
    Loads loads = byRelation.computeIfAbsent(relation, unused -> new Loads());
    int nth = loads.count++;
    if (!loads.differ && nth >= N_FIRST && nth % PERIOD != 0) {
      return loads.frames;
    }
    Frames own = Stacks.read();
    loads.frames = nth == 0 ? own : loads.frames;
    loads.differ |= !own.hasLinesOf(loads.frames);
    return own;
  }
}
