// Wraps the methods of libraries, and reads their objects without running their code.

const { AsyncLocalStorage } = require("node:async_hooks");
const { isProxy } = require("node:util").types;
const { guarded } = require("./spool.cjs");

const { apply, defineProperty, getOwnPropertyDescriptor, getPrototypeOf, ownKeys } = Reflect;
const FUNCTION_KEYS = new Set(["arguments", "caller", "prototype"]);

const contexts = new AsyncLocalStorage();
const NO_CONTEXT = Object.freeze({});

/** What the running code works for: `{ span, entry }`, and the official packages' `official`. */
function getContext() {
  return contexts.getStore()?.() ?? NO_CONTEXT;
}

/** Before Node 24, a promise that is printed shows its store. That of a function shows nothing. */
function runIn(context, action, self, values) {
  if (context === getContext()) return apply(action, self, values);
  return contexts.run(() => context, apply, action, self, values);
}

function isObject(value) {
  return Object(value) === value;
}

/** A stored property, which may be inherited. That of a getter or a proxy is undefined. */
function peekOne(object, key) {
  for (let owner = object; isObject(owner) && !isProxy(owner); owner = getPrototypeOf(owner)) {
    const property = getOwnPropertyDescriptor(owner, key);
    if (property) return property.value;
  }
  return undefined;
}

function peek(object, ...keys) {
  return keys.length === 1 ? peekOne(object, keys[0]) : keys.reduce(peekOne, object);
}

/**
 * Has `observe(self, values)` run before each call of those of the named methods that exist.
 *
 * It may replace a callback in `values`, and return a plan. The method then runs in the plan's
 * `context`, and is followed by `returned(result)`, which may return another result, or by
 * `threw(error)`. The method runs exactly once, even if the probe's code fails.
 */
function wrap(owner, names, observe) {
  for (const name of names.trim().split(/\s+/)) {
    const original = peek(owner, name);
    if (typeof original !== "function") continue;
    const before = guarded(`tracing ${name}`, observe);
    const after = guarded(`tracing ${name}`, (step, value) => step(value));
    const own = getOwnPropertyDescriptor(owner, name);
    const { [name]: wrapper } = {
      [name](...values) {
        const plan = before(this, values, wrapper);
        // An inherited method may be replaced later, as `emit` is by the module `domain`.
        const method = own ? original : getPrototypeOf(owner)[name];
        if (!plan) return apply(method, this, values);
        if (plan.threw) return runCatching(plan, after, method, this, values);
        const result = plan.context
          ? runIn(plan.context, method, this, values)
          : apply(method, this, values);
        return plan.returned ? (after(plan.returned, result) ?? result) : result;
      },
    };
    for (const key of ownKeys(original).filter((key) => !FUNCTION_KEYS.has(key))) {
      defineProperty(wrapper, key, getOwnPropertyDescriptor(original, key));
    }
    defineProperty(owner, name, { writable: true, configurable: true, ...own, value: wrapper });
  }
}

/** Only a plan that asks for errors catches them: Node shows the line that threw one last. */
function runCatching(plan, after, method, self, values) {
  let result;
  try {
    result = runIn(plan.context ?? getContext(), method, self, values);
  } catch (error) {
    after(plan.threw, error);
    throw error;
  }
  return after(plan.returned, result) ?? result;
}

const notify = guarded("following a callback", (observe, values) => observe?.(...values));

/** A callback that runs in this context, after `observe`. The application's contexts stay as is. */
function bind(callback, context, observe) {
  return function (...values) {
    notify(observe, values);
    return runIn(context, callback, this, values);
  };
}

/**
 * A promise that settles as the given one does, after `observe(error, result)`.
 * Merely listening would hide an unhandled rejection, and cut V8's stacks of async functions.
 */
function follow(promise, observe) {
  return promise.then(
    (result) => {
      notify(observe, [undefined, result]);
      return result;
    },
    (error) => {
      notify(observe, [error]);
      throw error;
    },
  );
}

module.exports = { bind, follow, getContext, isObject, peek, runIn, wrap };
