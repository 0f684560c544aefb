package spanproof.extension;

import static io.opentelemetry.api.common.AttributeKey.longKey;
import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.namedOneOf;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import spanproof.extension.Step.Kind;
import spanproof.starter.Hooks;

/**
 * Records the relation that a query of Hibernate loads, and the query that selected its owners.
 *
 * <pre>
 * authors.findAll()     the selection: each collection or proxy that it makes gets a note of it
 * author.getBooks()     a load, which finds that note and hands the selection on to its own rows
 * </pre>
 *
 * <p>Source: Hibernate ORM 6.6 and 7.4, the classes below. Version 5 has only some of them, so
 * there only collections are named.
 */
final class Relations {
  private static final AttributeKey<String> RELATION = stringKey("spanproof.orm.relation");
  private static final AttributeKey<String> FETCH = stringKey("spanproof.orm.fetch");
  private static final AttributeKey<String> ENTITY = stringKey("spanproof.orm.entity");
  private static final AttributeKey<Long> RUN = longKey("spanproof.orm.origin_run");
  private static final String INITIALIZERS = "sql.results.graph.entity.internal.";

  /** The names of a relation to one object. */
  private static final class Mapping {
    final String relation;
    final String entity;
    final boolean hasNoColumn; // the other table has the key, or both share their id

    Mapping(Object part) {
      relation = dropPackage(get(get(part, "getNavigableRole"), "getFullPath"));
      entity = dropPackage(get(get(part, "getEntityMappingType"), "getEntityName"));
      hasNoColumn = String.valueOf(get(part, "getCardinality")).equals("ONE_TO_ONE");
    }
  }

  /** Where a lazy collection or a proxy came from. Either may be null. */
  private static final class Note {
    final Selection selection;
    final Mapping mapping;

    Note(Selection selection, Mapping mapping) {
      this.selection = selection;
      this.mapping = mapping;
    }
  }

  private static final Notes<Note> notes = new Notes<>();
  private static final Notes<Mapping> mappings = new Notes<>();
  private static final ClassValue<Map<String, Method>> GETTERS =
      new ClassValue<>() {
        @Override
        protected Map<String, Method> computeValue(Class<?> type) {
          return new ConcurrentHashMap<>();
        }
      };

  private Relations() {}

  static void addHooks(Instrumenter to) {
    String executor = "sql.exec.internal.JdbcSelectExecutorStandardImpl";
    hook(to, executor, Step.follow(Kind.SELECTING), "doExecuteQuery");
    for (String way : new String[] {"DelayedFetch", "SelectFetch", "SelectFetchByUniqueKey"}) {
      String initializer = INITIALIZERS + "Entity" + way + "Initializer";
      hook(to, initializer, Step.follow(Kind.RESOLVING), "resolveInstance", "initializeInstance");
    }
    // With batch fetching, it asks again for each object that a batch has not found.
    for (String way : new String[] {"Entity", "EntityInsideEmbeddable", "InitializeEntity"}) {
      String initializer = INITIALIZERS + "Batch" + way + "SelectFetchInitializer";
      hook(to, initializer, Step.follow(Kind.RESOLVING_ALL), "endLoading");
    }
    String persister = "persister.entity.AbstractEntityPersister";
    hook(to, persister, Step.follow(Kind.LOADING_BY_KEY), "loadByUniqueKey");
    String context = "engine.internal.StatefulPersistenceContext";
    hook(to, context, Step.follow(Kind.COMPLETING), "initializeNonLazyCollections");
    hook(to, "internal.SessionImpl", Step.follow(Kind.LOADING_COLLECTION), "initializeCollection");
    String listener = "event.internal.DefaultInitializeCollectionEventListener";
    hook(to, listener, Relations::noteLazyLoad, "onInitializeCollection");
    hook(to, "internal.SessionImpl", Relations::noteLazyLoad, "immediateLoad");
    hook(to, "proxy.AbstractLazyInitializer", Step.follow(Kind.LOADING_PROXY), "initialize");
    hook(to, "proxy.AbstractLazyInitializer", Relations::noteProxy, "setSession");
    hook(to, "collection.spi.AbstractPersistentCollection", Relations::noteCollection, "setOwner");
  }

  private static void hook(Instrumenter to, String type, Hooks.Hook hook, String... methods) {
    to.hook("Hibernate", named("org.hibernate." + type), namedOneOf(methods), hook);
  }

  private static Object noteProxy(Object proxy, Object session, String method) {
    Step step = Step.current();
    if (step != null && step.kind == Kind.RESOLVING) { // and not `getReference`
      notes.add(proxy, new Note(findSelection(step), findMapping(step)));
    }
    return null;
  }

  /** The stack is shorter now than at the query, and so quicker to read. */
  private static Object noteLazyLoad(Object self, Object argument, String method) {
    Step load = Step.current();
    Note note = load == null || load.findEagerStep() != null ? null : notes.get(load.subject);
    if (note != null && note.selection != null && load.frames == null) {
      Object relation = note.mapping == null ? get(load.subject, "getRole") : note.mapping;
      load.frames = note.selection.readLoad(relation);
    }
    return null;
  }

  private static Object noteCollection(Object collection, Object owner, String method) {
    Selection selection = Step.current() == null ? null : findSelection(Step.current());
    if (selection != null) {
      notes.add(collection, new Note(selection, null));
    }
    return null;
  }

  private static Selection findSelection(Step step) {
    Step query = step.findQuery();
    if (query != null && query.frames == null) { // its rows come from the query cache
      query.frames = Stacks.read();
      query.selection = new Selection(query.frames);
    }
    return query == null ? null : query.selection;
  }

  private static Mapping findMapping(Step resolving) {
    Object part = get(resolving.subject, "getInitializedPart");
    Mapping known = mappings.get(part);
    return known != null ? known : mappings.add(part, new Mapping(part));
  }

  /** Gives a query its lines, and its relation if it loads one. */
  static void describe(Span span) {
    Step innermost = Step.current();
    boolean isSelect =
        innermost != null && innermost.kind == Kind.SELECTING && !innermost.hasQueried;
    Step load = isSelect ? innermost.outer : innermost;
    Frames frames = null;
    Selection selection = null;
    if (load != null && load.mayLoad()) {
      Step eager = load.findEagerStep();
      Note note = eager == null ? notes.get(load.subject) : noteEagerLoad(eager);
      nameRelation(span, load, note == null ? null : note.mapping, eager != null);
      selection = note == null ? null : note.selection;
      if (eager != null && eager.findQuery() != null) {
        frames = eager.findQuery().frames;
      } else {
        frames = load.frames;
      }
      load.hasQueried = load.kind != Kind.RESOLVING_ALL;
    }
    frames = frames == null ? Stacks.read() : frames;
    frames.describe(span, selection == null ? null : selection.frames);
    if (selection != null) {
      span.setAttribute(RUN, selection.run);
    }
    if (isSelect) {
      innermost.hasQueried = true;
      innermost.frames = frames;
      innermost.selection = selection == null ? new Selection(frames) : selection;
    }
  }

  private static Note noteEagerLoad(Step eager) {
    return new Note(findSelection(eager), eager.resolves() ? findMapping(eager) : null);
  }

  private static void nameRelation(Span span, Step load, Mapping mapping, boolean isEager) {
    if (load.kind == Kind.LOADING_COLLECTION) {
      span.setAttribute(RELATION, dropPackage(get(load.subject, "getRole")));
      span.setAttribute(FETCH, isEager ? "eager collection" : "lazy collection");
      return;
    }
    if (mapping == null) {
      return;
    }
    boolean isByKey = load.kind == Kind.LOADING_BY_KEY || (isEager && mapping.hasNoColumn);
    span.setAttribute(RELATION, mapping.relation).setAttribute(ENTITY, mapping.entity);
    span.setAttribute(FETCH, isByKey ? "by key" : isEager ? "eager object" : "lazy object");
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
  private static Object get(Object subject, String name) {
    try {
      Map<String, Method> known = GETTERS.get(subject.getClass());
      Method getter = known.get(name);
      if (getter == null) {
        getter = subject.getClass().getMethod(name);
        getter.trySetAccessible(); // so that no call checks that again
        known.put(name, getter);
      }
      return getter.invoke(subject);
    } catch (ReflectiveOperationException error) {
      throw new IllegalStateException(error);
    }
  }
}
