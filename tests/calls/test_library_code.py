"""Whose a file or a frame is, from the recording alone."""

import pytest

from spanproof.calls.library_code import is_package_file
from spanproof.calls.stack_traces import (
    find_application_frame,
    list_application_frames,
    list_frames,
    without_stack_trace,
)

OF_PACKAGES = """
    /home/u/.cargo/registry/src/index.crates.io-1949cf8c6b5b557f/axum-0.8.1/src/serve.rs
    /usr/local/cargo/registry/src/index.crates.io-1949cf8c6b5b557f/axum-0.8.1/src/serve.rs
    C:\\Users\\u\\.cargo\\git\\checkouts\\axum-1a2b\\3c4d\\src\\serve.rs
    /rustc/59807616e1fa/library/core/src/option.rs library/std/src/rt.rs vendor/axum/src/lib.rs
    /go/pkg/mod/gorm.io/gorm@v1.31.2/scan.go gorm.io/gorm@v1.31.2/scan.go
    golang.org/x/exp@v0.0.0-20240506185415-9bf2ced13842/maps/maps.go
    /app/vendor/gorm.io/gorm/scan.go /usr/local/go/src/sort/slice.go net/http/server.go
    database/sql/sql.go /opt/hostedtoolcache/go/1.22.1/x64/src/net/http/server.go
    /home/u/sdk/go1.22.1/src/runtime/panic.go
    /usr/local/bundle/gems/rack-3.0.8/lib/rack.rb /app/vendor/laravel/framework/src/Router.php
"""
OF_APPLICATIONS = """
    src/main.rs src/vendor/mod.rs crates/registry/src/lib.rs src/library/core/mod.rs
    example.com/shop/gorm.go example.com/shop/v2/net/http/client.go database/books.go
    example.com/shop/internal/vendor/prices.go example.com/shop/pkg/mod/rules.go
    /go/src/shop/main.go /home/u/go/src/shop/log/log.go /app/src/context/user.go
    example.com/lib@v0.0.0/db.go example.com/lib@v0.0.0-00010101000000-000000000000/db.go
    /srv/env/site-packages/shop/views.py /srv/node_modules/cms/list.js /srv/vendor/a/b/list.py
"""
RUST = """thread 'worker' panicked at src/books.rs:7:36:
index out of bounds
stack backtrace:
   0: shelf::report_panic::{{closure}}
             at ./src/main.rs:90:5
   1: std::panicking::panic_with_hook
             at /rustc/5980/library/std/src/panicking.rs:850:13
   2: <alloc::vec::Vec<T,A> as core::ops::index::Index<I>>::index
             at /rustc/5980/library/alloc/src/vec/mod.rs:3804:9
   3: shelf::books::nth
             at ./src/books.rs:7:36
   4:     0x561e2c1f0cb2 - shelf::main::{{closure}}::h61d0ce5db01abf22
                               at /srv/shelf/src/main.rs:2:15
   5: __libc_start_main_impl
             at ./csu/../csu/libc-start.c:360:3
"""


@pytest.mark.integration
@pytest.mark.parametrize("path", [*OF_PACKAGES.split(), *OF_APPLICATIONS.split()])
def test_a_cache_of_packages_is_told_from_a_folder_that_looks_like_one(path):
    assert is_package_file(path) == (path in OF_PACKAGES.split())


@pytest.mark.parametrize(
    ("function", "is_own"),
    [
        ("org.springframework.samples.petclinic.Owners.list", True),
        ("io.grpc.examples.Greeter.greet", True),
        ("example.shop.Pools.lambda$balance$0", True),
        ("net.shop.Pools.balance", True),
        ("org.springframework.web.servlet.DispatcherServlet.doDispatch", False),
        ("tools.jackson.databind.ObjectMapper.writeValue", False),
        ("net.ttddyy.dsproxy.proxy.ConnectionProxyLogic.invoke", False),
        ("example.shop.Pools$$SpringCGLIB$$0.balance", False),
        ("org.springframework.samples.petclinic.Owner$HibernateProxy$x1.getPets", False),
    ],
)
def test_a_frame_of_the_jvm_is_judged_by_its_class(function, is_own):
    assert bool(find_application_frame(f"Error\n\tat {function}(A.java:3)")) == is_own


def test_rust_s_backtrace_begins_below_its_hook():
    assert [*list_application_frames(RUST)] == [
        ("src/books.rs", 7, "shelf::books::nth"),
        ("/srv/shelf/src/main.rs", 2, "shelf::main::{{closure}}"),
    ]
    assert [is_library for _row, _frame, is_library in list_frames(RUST)].count(True) == 2
    assert without_stack_trace(RUST).endswith("index out of bounds")


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("panicked at src/a.rs:7:36:\nno title", ("src/a.rs", 7)),
        ("thread 'main' panicked at 'no title', src/a.rs:7:36", ("src/a.rs", 7)),
        ("panicked at /rustc/5980/library/core/src/time.rs:7:36:\noverflow", None),
        (
            (
                "strings.Repeat({0x4b}, 0x1)\n\t/opt/sdk/src/strings/strings.go:628 +0x56f\n"
                "image.io/shop.(*R[...]).Do.func1(0x0?)\n\timage.io/shop/s.go:4 +0x25\n"
            ),
            ("image.io/shop/s.go", 4),
        ),
        (
            (
                "/usr/local/go/src/runtime/panic.go:262 (0x47)\n\tpanicmem: panic(memoryError)\n"
                "/app/books.go:12 (0x9a)\n\tlist: return book.Title\n"
            ),
            ("/app/books.go", 12),
        ),
    ],
)
def test_the_panics_of_rust_and_go_are_read(text, place):
    frame = find_application_frame(text)
    assert (frame and frame[:2]) == place
