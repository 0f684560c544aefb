package spanproof.extension;

import spanproof.starter.Hooks;

/**
 * What Hibernate is doing on a thread. Steps nest as their methods do.
 *
 * <pre>
 * SELECTING                        a query
 *   RESOLVING, SELECTING           an eager object of one of its rows, and the query for that
 *   COMPLETING
 *     LOADING_COLLECTION, …        an eager collection
 * LOADING_COLLECTION, SELECTING    a lazy collection
 * </pre>
 */
final class Step {
  enum Kind {
    /** It runs a query, and reads all its rows. */
    SELECTING,
    /** It loads the eager collections of the rows that it has read. */
    COMPLETING,
    /** It gives a row the object of a relation, or a proxy for it. */
    RESOLVING,
    /** It does that for all rows at their end. */
    RESOLVING_ALL,
    /** It loads that object without an id, since the other table has the key. */
    LOADING_BY_KEY,
    LOADING_PROXY,
    LOADING_COLLECTION,
  }

  private static final ThreadLocal<Step[]> INNERMOST = ThreadLocal.withInitial(() -> new Step[1]);

  private final Step[] innermost = INNERMOST.get();
  final Step outer = innermost[0];
  final Kind kind;

  /** The initializer, the state of the proxy, or the collection. */
  final Object subject;

  boolean hasQueried;

  /** The application's frames, if they are known. They stay the same while it runs. */
  Frames frames;

  /** While SELECTING: the query that its rows go back to. */
  Selection selection;

  private Step(Kind kind, Object subject) {
    this.kind = kind;
    this.subject = subject;
    innermost[0] = this;
  }

  /** Returns null outside Hibernate. */
  static Step current() {
    return INNERMOST.get()[0];
  }

  static Hooks.Hook follow(Kind kind) {
    return new Hooks.Hook() {
      @Override
      public Object enter(Object self, Object argument, String method) {
        Step outer = current();
        if (outer != null && outer.kind == kind && outer.subject == self && !outer.hasQueried) {
          return null; // one overload calls the other
        }
        return new Step(kind, kind == Kind.LOADING_COLLECTION ? argument : self);
      }

      @Override
      public void exit(Object step, Object outcome) {
        ((Step) step).innermost[0] = ((Step) step).outer;
      }
    };
  }

  boolean resolves() {
    return kind == Kind.RESOLVING || kind == Kind.RESOLVING_ALL;
  }

  boolean mayLoad() {
    // A second query in one step is that of a callback, such as `@PostLoad`.
    return kind != Kind.SELECTING && kind != Kind.COMPLETING && !hasQueried;
  }

  /**
   * Returns the step for which Hibernate makes this load by itself, or null if the program asks.
   */
  Step findEagerStep() {
    if (resolves()) {
      return this;
    }
    boolean isEager = outer != null && (outer.resolves() || outer.kind == Kind.COMPLETING);
    return isEager && !outer.hasQueried ? outer : null;
  }

  /** Returns the query whose rows this works on, or null, as for a stream or in Hibernate 5. */
  Step findQuery() {
    Step step = this;
    while (step != null && (step.resolves() || step.kind == Kind.COMPLETING)) {
      step = step.outer;
    }
    return step != null && step.kind == Kind.SELECTING ? step : null;
  }
}
