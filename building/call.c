/* From Python to a kernel: check the arguments, let go of the interpreter's lock, call.
 *
 * No header is included and no Python is linked. kernels/_library.py hands over the functions
 * below, all of the stable ABI (https://docs.python.org/3/c-api/stable.html), as are the two
 * structures. Objects are opaque here, so their layout, which differs in free-threaded builds,
 * does not matter.
 */

#ifdef _WIN32
#define EXPORT __declspec(dllexport)
#else
#define EXPORT __attribute__((visibility("default")))
#endif

typedef long long Long;
typedef struct Object Object;
_Static_assert(sizeof(void *) == sizeof(Long), "kernels need a 64-bit machine");

typedef struct { /* Py_buffer */
    void *data;
    Object *owner;
    Long bytes, item_size;
    int read_only, dimensions;
    const char *format;
    Long *shape, *strides, *suboffsets;
    void *internal;
} Buffer;

typedef struct { /* PyMethodDef */
    const char *name;
    Object *(*call)(Object *, Object *const *, Long);
    int flags;
    const char *doc;
} Method;

enum { METH_FASTCALL = 0x80, PyBUF_RECORDS_RO = 0x1c };

#define NEEDS(FUNCTION, ERROR)                                          \
    FUNCTION(int, PyObject_GetBuffer, Object *, Buffer *, int)          \
    FUNCTION(void, PyBuffer_Release, Buffer *)                          \
    FUNCTION(int, PyObject_IsTrue, Object *)                            \
    FUNCTION(double, PyFloat_AsDouble, Object *)                        \
    FUNCTION(int, PyNumber_Check, Object *)                             \
    FUNCTION(Object *, PyNumber_Long, Object *)                         \
    FUNCTION(Long, PyLong_AsLongLong, Object *)                         \
    FUNCTION(Object *, PyLong_FromLongLong, Long)                       \
    FUNCTION(void, Py_DecRef, Object *)                                 \
    FUNCTION(void *, PyEval_SaveThread, void)                           \
    FUNCTION(void, PyEval_RestoreThread, void *)                        \
    FUNCTION(Object *, PyErr_Occurred, void)                            \
    FUNCTION(Object *, PyErr_Format, Object *, const char *, ...)       \
    FUNCTION(Object *, PyCFunction_NewEx, Method *, Object *, Object *) \
    ERROR(PyExc_TypeError) ERROR(PyExc_ArithmeticError) ERROR(PyExc_ImportError)

#define DECLARE_FUNCTION(result, name, ...) static result (*name)(__VA_ARGS__);
#define DECLARE_ERROR(name) static Object *name;
NEEDS(DECLARE_FUNCTION, DECLARE_ERROR)

#define NAME_FUNCTION(result, name, ...) #name " "
#define NAME_ERROR(name) #name " "
EXPORT const char *spanproof_needs = NEEDS(NAME_FUNCTION, NAME_ERROR);

/* Takes the addresses of what spanproof_needs names, in that order. */
EXPORT int spanproof_start(void **addresses) {
#define TAKE_FUNCTION(result, name, ...) name = (result (*)(__VA_ARGS__))(*addresses++);
#define TAKE_ERROR(name) name = *(Object **)*addresses++;
    NEEDS(TAKE_FUNCTION, TAKE_ERROR)
    return 0;
}

/* An argument as a kernel's entry reads it (translating.py). */
typedef struct {
    union { void *data; Long integer; double real; };
    Long length;
} Argument;

/* use: 'r' an array that is read, 'w' one that is written, ' ' a number; NumPy's kind and size. */
typedef struct { char use, kind, size; } Parameter;
typedef int Entry(Long *result, const Argument *);

typedef struct {
    Method method;
    int n_parameters;
    const char *parameters;
    Entry *entry;
} Kernel;

static Object *call(Object *, Object *const *, Long);

/* PARAMETERS_MAX, N_KERNELS, kernels[variant · N_KERNELS + i], the digests and the variants. */
#include "table.h"

/* NumPy's kind of a format of the struct module; 0 for another byte order, or no number. */
static char kind_of(const char *format) {
    if (*format == '@' || *format == '=' || *format == '<') format++;
    if (!format[0] || format[1]) return 0;
    switch (*format) {
    case 'b': case 'h': case 'i': case 'l': case 'q': return 'i';
    case 'B': case 'H': case 'I': case 'L': case 'Q': return 'u';
    case 'd': return 'f';
    case '?': return 'b';
    default: return 0;
    }
}

static int fits(const Buffer *array, Parameter wanted) {
    return array->dimensions == 1 && array->item_size == wanted.size - '0'
        && kind_of(array->format ? array->format : "B") == wanted.kind
        && (!array->strides || array->shape[0] < 2 || array->strides[0] == array->item_size)
        && !(array->read_only && wanted.use == 'w');
}

/* Converts as Numba does. Gives 0 where that raised. */
static int take_number(Object *given, Parameter wanted, Argument *into) {
    if (wanted.kind == 'f') {
        into->real = PyFloat_AsDouble(given);
    } else if (wanted.kind == 'b') {
        into->integer = PyObject_IsTrue(given);
    } else if ((given = PyNumber_Long(given))) {
        into->integer = PyLong_AsLongLong(given);
        Py_DecRef(given);
    }
    return !PyErr_Occurred();
}

static Object *refuse(const Kernel *kernel, int at, Parameter wanted) {
    const char *what = wanted.use == 'r' ? "a contiguous one-dimensional array"
        : wanted.use == 'w' ? "a writable contiguous one-dimensional array" : "a number";
    return PyErr_Format(PyExc_TypeError, "%s: argument %d must be %s of type %c%c",
                        kernel->method.name, at + 1, what, wanted.kind, wanted.size);
}

/* The buffers that it takes are counted in `n_held`, for the caller to release. */
static Object *run(const Kernel *kernel, Object *const *given, Buffer *held, int *n_held) {
    Argument arguments[PARAMETERS_MAX];
    for (int i = 0; i < kernel->n_parameters; i++) {
        Parameter wanted = ((const Parameter *)kernel->parameters)[i];
        if (wanted.use == ' ') {
            if (!PyNumber_Check(given[i])) return refuse(kernel, i, wanted);
            if (!take_number(given[i], wanted, &arguments[i])) return 0;
            continue;
        }
        Buffer *array = &held[*n_held];
        if (PyObject_GetBuffer(given[i], array, PyBUF_RECORDS_RO)) return refuse(kernel, i, wanted);
        ++*n_held;
        if (!fits(array, wanted)) return refuse(kernel, i, wanted);
        arguments[i].data = array->data;
        arguments[i].length = array->shape[0];
    }
    Long result;
    void *thread = PyEval_SaveThread();
    int raised = kernel->entry(&result, arguments);
    PyEval_RestoreThread(thread);
    if (raised)
        return PyErr_Format(PyExc_ArithmeticError, "%s: a divisor or a step is zero",
                            kernel->method.name);
    return PyLong_FromLongLong(result);
}

static Object *call(Object *number, Object *const *given, Long n_given) {
    const Kernel *kernel = &kernels[PyLong_AsLongLong(number)];
    if (n_given != kernel->n_parameters)
        return PyErr_Format(PyExc_TypeError, "%s takes %d arguments, not %d",
                            kernel->method.name, kernel->n_parameters, (int)n_given);
    Buffer held[PARAMETERS_MAX];
    int n_held = 0;
    Object *result = run(kernel, given, held, &n_held);
    while (n_held) PyBuffer_Release(&held[--n_held]);
    return result;
}

/* A built-in function that calls the kernel of that name. */
EXPORT Object *spanproof_kernel(const char *name, int variant) {
    for (int i = variant * N_KERNELS; i < (variant + 1) * N_KERNELS; i++) {
        if (__builtin_strcmp(kernels[i].method.name, name)) continue;
        Object *number = PyLong_FromLongLong(i);
        Object *function = number ? PyCFunction_NewEx(&kernels[i].method, number, 0) : 0;
        Py_DecRef(number);
        return function;
    }
    return PyErr_Format(PyExc_ImportError, "no kernel %s was built", name);
}

#ifdef __x86_64__
typedef struct { unsigned a, b, c, d; } Registers;

static Registers cpuid(unsigned leaf) {
    Registers r;
    __asm__("cpuid" : "=a"(r.a), "=b"(r.b), "=c"(r.c), "=d"(r.d) : "a"(leaf), "c"(0));
    return r;
}

static int all(unsigned bits, unsigned wanted) { return (bits & wanted) == wanted; }

/* Whether the processor has all of x86-64-v3 (System V psABI, "Micro-Architecture Levels"), and
 * the system saves its registers. The bits: Intel's manual, volume 2, CPUID. */
EXPORT int spanproof_has_avx2(void) {
    enum {
        SSE3 = 1, SSSE3 = 1 << 9, FMA = 1 << 12, CX16 = 1 << 13, SSE4 = 3 << 19, MOVBE = 1 << 22,
        POPCNT = 1 << 23, OSXSAVE = 1 << 27, AVX = 1 << 28, F16C = 1 << 29,
        BMI1 = 1 << 3, AVX2 = 1 << 5, BMI2 = 1 << 8, LAHF = 1, LZCNT = 1 << 5, XMM_AND_YMM = 6,
    };
    unsigned first = SSE3 | SSSE3 | FMA | CX16 | SSE4 | MOVBE | POPCNT | OSXSAVE | AVX | F16C;
    if (cpuid(0).a < 7 || !all(cpuid(1).c, first)) return 0;
    unsigned saved, high;
    __asm__ volatile("xgetbv" : "=a"(saved), "=d"(high) : "c"(0));
    return all(saved, XMM_AND_YMM) && all(cpuid(7).b, BMI1 | AVX2 | BMI2)
        && all(cpuid(0x80000001).c, LAHF | LZCNT);
}
#else
EXPORT int spanproof_has_avx2(void) { return 0; }
#endif
