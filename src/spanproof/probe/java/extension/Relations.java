package spanproof.extension;

import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.namedOneOf;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import spanproof.starter.Hooks;

/**
 * Records the relation that a query of Hibernate loads, and the query that selected its owners.
 *
 * <pre>
 * authors.findAll()     the selection: each collection or proxy that it makes gets a note of it
 * author.getBooks()     a load, which finds that note and hands the selection on to its own rows
 * </pre>
 *
 * <p>Source: Hibernate ORM 5.6, 6.6 and 7.4, the classes below. Version 5 has no initializers, so
 * there a relation to one object has no name.
 */
final class Relations {
  private static final AttributeKey<String> RELATION = stringKey("spanproof.orm.relation");
  private static final AttributeKey<String> FETCH = stringKey("spanproof.orm.fetch");
  private static final AttributeKey<String> ENTITY = stringKey("spanproof.orm.entity");
  private static final String SUBJECT = "Hibernate";
  private static final String INITIALIZERS = "org.hibernate.sql.results.graph.entity.internal.";

  /** What Hibernate is doing. */
  private enum Step {
    /** It loads the eager collections of the rows that it has read. */
    COMPLETING,
    /** It gives a row the object of a relation, or a proxy for it. */
    RESOLVING,
    /** Likewise, but it has no id, since the other table has the key. */
    LOADING_BY_KEY,
    LOADING_PROXY,
    LOADING_COLLECTION,
  }

  /** The frames of a query. */
  private static final class Selection {
    final String trace;
    final Frames frames;

    Selection(String trace, Frames frames) {
      this.trace = trace;
      this.frames = frames;
    }
  }

  /** Where a lazy collection or a proxy came from. `mapping` is that of a proxy's relation. */
  private static final class Note {
    final Selection selection;
    final Object mapping;

    Note(Selection selection, Object mapping) {
      this.selection = selection;
      this.mapping = mapping;
    }
  }

  /** A running step of a thread. `subject` is an initializer, a proxy's state or a collection. */
  private static final class Running {
    final Activity activity = ACTIVITY.get();
    final Running outer = activity.innermost;
    final Step step;
    final Object subject;
    boolean hasQueried;

    Running(Step step, Object subject) {
      this.step = step;
      this.subject = subject;
      activity.innermost = this;
    }
  }

  private static final class Activity {
    Running innermost;
    Selection selection; // of the rows that are being read
  }

  private static final ThreadLocal<Activity> ACTIVITY = ThreadLocal.withInitial(Activity::new);
  private static final Notes<Note> notes = new Notes<>();
  private static final ClassValue<Map<String, Method>> GETTERS =
      new ClassValue<>() {
        @Override
        protected Map<String, Method> computeValue(Class<?> type) {
          return new ConcurrentHashMap<>();
        }
      };

  private Relations() {}

  static void addHooks(Instrumenter instrumenter) {
    var initializers =
        namedOneOf(
            INITIALIZERS + "EntityDelayedFetchInitializer",
            INITIALIZERS + "EntitySelectFetchInitializer",
            INITIALIZERS + "EntitySelectFetchByUniqueKeyInitializer");
    var proxies = named("org.hibernate.proxy.AbstractLazyInitializer");
    instrumenter.hook(
        SUBJECT,
        initializers::matches,
        namedOneOf("resolveInstance", "initializeInstance"),
        follow(Step.RESOLVING));
    instrumenter.hook(
        SUBJECT,
        named("org.hibernate.persister.entity.AbstractEntityPersister"),
        named("loadByUniqueKey"),
        follow(Step.LOADING_BY_KEY));
    instrumenter.hook(
        SUBJECT,
        named("org.hibernate.engine.internal.StatefulPersistenceContext"),
        named("initializeNonLazyCollections"),
        follow(Step.COMPLETING));
    instrumenter.hook(
        SUBJECT,
        named("org.hibernate.internal.SessionImpl"),
        named("initializeCollection"),
        follow(Step.LOADING_COLLECTION));
    instrumenter.hook(SUBJECT, proxies::matches, named("initialize"), follow(Step.LOADING_PROXY));
    instrumenter.hook(SUBJECT, proxies::matches, named("setSession"), Relations::noteProxy);
    instrumenter.hook(
        SUBJECT,
        namedOneOf(
            "org.hibernate.collection.spi.AbstractPersistentCollection",
            "org.hibernate.collection.internal.AbstractPersistentCollection"),
        named("setOwner"),
        Relations::noteCollection);
  }

  private static Hooks.Hook follow(Step step) {
    return new Hooks.Hook() {
      @Override
      public Object enter(Object self, Object argument, String method) {
        return new Running(step, step == Step.LOADING_COLLECTION ? argument : self);
      }

      @Override
      public void exit(Object entered, Object outcome) {
        ((Running) entered).activity.innermost = ((Running) entered).outer;
      }
    };
  }

  private static Object noteProxy(Object proxy, Object session, String method) {
    Running running = ACTIVITY.get().innermost;
    boolean isOfRelation = running != null && running.step == Step.RESOLVING;
    if (isOfRelation) { // and not from `getReference`
      notes.add(proxy, new Note(findSelection(), get(running.subject, "getInitializedPart")));
    }
    return null;
  }

  private static Object noteCollection(Object collection, Object owner, String method) {
    Selection selection = findSelection();
    if (selection != null && owner != null) {
      notes.add(collection, new Note(selection, null));
    }
    return null;
  }

  /** Rows from the second-level cache have no query, and the last one may be another request's. */
  private static Selection findSelection() {
    Selection last = ACTIVITY.get().selection;
    String trace = Span.current().getSpanContext().getTraceId();
    return last != null && last.trace.equals(trace) ? last : null;
  }

  /** Returns the frames of the query that selected its owners, or null if it loads no relation. */
  static Frames describe(Span query, Frames frames) {
    Activity activity = ACTIVITY.get();
    Running running = activity.innermost;
    Selection ofOwners = null;
    // A second query in one step is that of a callback, such as `@PostLoad`.
    if (running != null && running.step != Step.COMPLETING && !running.hasQueried) {
      running.hasQueried = true;
      ofOwners = describeLoad(query, running);
    }
    Frames selecting = ofOwners == null ? frames : ofOwners.frames;
    activity.selection = new Selection(query.getSpanContext().getTraceId(), selecting);
    return ofOwners == null ? null : selecting;
  }

  /** Returns the selection of its owners, or null if that is not known. */
  private static Selection describeLoad(Span query, Running load) {
    Running eager = findEagerStep(load);
    Note note = eager == null ? notes.get(load.subject) : null;
    boolean isResolving = eager != null && eager.step == Step.RESOLVING;
    Object mapping = isResolving ? get(eager.subject, "getInitializedPart") : null;
    mapping = note != null ? note.mapping : mapping;
    String fetch = eager == null ? "lazy" : "eager";
    if (load.step == Step.LOADING_COLLECTION) {
      query.setAttribute(RELATION, dropPackage(get(load.subject, "getRole")));
      query.setAttribute(FETCH, fetch + " collection");
    } else if (mapping != null) {
      Object role = get(mapping, "getNavigableRole");
      query.setAttribute(RELATION, dropPackage(get(role, "getFullPath")));
      query.setAttribute(FETCH, load.step == Step.LOADING_BY_KEY ? "by key" : fetch + " object");
      query.setAttribute(ENTITY, dropPackage(get(get(mapping, "getEntityMappingType"), "getEntityName")));
    }
    if (eager != null) {
      return findSelection();
    }
    return note == null ? null : note.selection;
  }

  /** Returns the step for which Hibernate loads this by itself, or null if the program asks. */
  private static Running findEagerStep(Running load) {
    Running step = load.step == Step.RESOLVING ? load : load.outer;
    while (step != null && step.step == Step.LOADING_BY_KEY) { // one overload calls the other
      step = step.outer;
    }
    boolean isEager = step != null && (step.step == Step.RESOLVING || step.step == Step.COMPLETING);
    return isEager && (step == load || !step.hasQueried) ? step : null;
  }

  /** Turns `shop.Author.books.{element}` into `Author.books`. */
  private static String dropPackage(Object path) {
    String text = String.valueOf(path);
    int start = 0;
    while (Character.isLowerCase(text.charAt(start)) && text.indexOf('.', start) > 0) {
      start = text.indexOf('.', start) + 1;
    }
    int end = text.indexOf(".{", start);
    return text.substring(start, end < 0 ? text.length() : end);
  }

  /** Calls a getter of Hibernate's, whose classes the extension cannot name. */
  private static Object get(Object subject, String getter) {
    try {
      Map<String, Method> known = GETTERS.get(subject.getClass());
      if (!known.containsKey(getter)) {
        known.put(getter, subject.getClass().getMethod(getter));
      }
      return known.get(getter).invoke(subject);
    } catch (ReflectiveOperationException error) {
      throw new IllegalStateException(error);
    }
  }
}
