package spanproof.extension;

import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A note for each of the application's objects, which neither keeps it alive nor calls it.
 *
 * <p>A `WeakHashMap` would call `hashCode`, and that loads a lazy collection. A note must not refer
 * to its object.
 */
final class Notes<T> {
  private final Map<Key, T> notes = new ConcurrentHashMap<>();
  private final ReferenceQueue<Object> collected = new ReferenceQueue<>();

  /** Returns null if it has none. */
  T get(Object subject) {
    return notes.get(new Key(subject, null));
  }

  /** Returns the note that it had, which stays, or else the new one. */
  T add(Object subject, T note) {
    for (Reference<?> gone; (gone = collected.poll()) != null; ) {
      notes.remove(gone);
    }
    T earlier = notes.putIfAbsent(new Key(subject, collected), note);
    return earlier == null ? note : earlier;
  }

  /** Returns the note that it had, or null. */
  T remove(Object subject) {
    return notes.remove(new Key(subject, null));
  }

  private static final class Key extends WeakReference<Object> {
    private final int hash;

    Key(Object subject, ReferenceQueue<Object> queue) {
      super(subject, queue);
      hash = System.identityHashCode(subject);
    }

    @Override
    public int hashCode() {
      return hash;
    }

    @Override
    public boolean equals(Object other) {
      return other == this
          || (other instanceof Key && get() != null && get() == ((Key) other).get());
    }
  }
}
